# yaml-language-server: $schema=../../scenarios/schema.json
id: STEPS-DATA
title: bytes, unions and second layouts pass a scripted broker and a link, and a stopped broker keeps its data and its time of day
proves: [L-20]
subject: broker
time: virtual
transports: [tcp]
vars:
  Q: "queue://$REALM/a/b"
  S: "stream://$REALM/a/b"
  routed: {$variant: reserve_routed, messages: [{concrete_route: $Q, message_id: 1, token: 2, body: {$hex: 00ff}}]}
  global: {$variant: read_global, page: {items: [{concrete_route: $S, content: {$variant: skipped, offset: 3, reason: server_filter}}], last_resource: 0, has_more: false}}
steps:
  - fake: f1
    script:
      rules:
        - {on: {message: queue.reserve}, do: [{reply: {message: queue.reserve, value: $routed}}]}
        - {on: {message: stream.read, where: {filter: {$hex: 00f1 00000001 02 00000001 61}}}, do: [{reply: {message: stream.read, value: $global}}]}
        - {on: {message: kv.get, where: {key: k}}, do: [{reply: {message: kv.get, value: {value: $request.key}}}]}
  - {link: l1, to: f1}
  - {peer: p1, through: l1}
  - {do: queue.reserve, on: p1, args: {selector: "queue://**", reservation: 1}, ok: $routed}
  - edit: {link: l1, dir: down, message: stream.read, set: {page.has_more: true}}
  - do: stream.read
    on: p1
    args: {selector: "stream://**", from_offset: 0, limit: 1, filter: {clauses: [{$variant: starts_with, text: a}]}}
    ok: {$variant: read_global, page: {items: $global.page.items, has_more: true}}
  - {do: kv.get, on: p1, args: {tx: 1, route: "kv://a/b/c", key: k}, ok: {value: k}}
  - {send: p1, message: kv.get, value: {tx: 1, route: "kv://a/b/c", key: k}, append: "0000"}
  - count: {peer: p1, dir: up, message: kv.get, size: 32, is: 1}

  - peer: p2
  - {do: queue.enqueue, on: p2, args: {route: $Q, body: hi, delay: 30}}
  - advance: {s: 10}
  - stop_broker: b1
  - advance: {s: 10}
  - wall: {ms: 9000, side: broker}
  - start_broker: b1
  - peer: p3
  - {start: queue.reserve, on: p3, args: {selector: $Q, reservation: 5, wait: 5}, call: parked}
  - settle: all
  - {broker_stats: b1, is: {parked: 1, reservations: 0}}
  - advance: {s: 1}
  - {join: parked, ok: {$variant: {$absent: true}, messages: [{body: hi}]}}
  - {do: kv.begin, on: p3, args: {route: "kv://a/b/c", mode: read_only}}
  - {do: stream.begin, on: p3, args: {route: $S}}
  - {broker_stats: b1, is: {parked: 0, reservations: 1, transactions: 1, append_sessions: 1}}
