# yaml-language-server: $schema=../schema.json
id: CONTROL-GATE
title: a queue delivers nothing while it is paused, at its concurrency or without a token
proves: [Q-61, Q-62]
refuses: [Q-61, Q-62]
subject: broker
transports: [tcp]
time: virtual
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - peer: old
  - {do: queue.subscribe, on: old, args: {pattern: $R}}
  - {do: queue.configure, on: p, args: {route: $R, paused: true, concurrency: 2}}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: {$list: {times: 9, var: i, value: {body: "j$i"}}}}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: []}}
  - {start: queue.reserve, on: old, call: parked, args: {selector: "queue://$REALM/**", reservation: 60, wait: 20}}
  - pending: parked
  - count: {peer: old, dir: down, message: queue.notify, is: 0}
  - {do: queue.configure, on: p, args: {route: $R, paused: false}}
  - {join: parked, ok: {messages: [{body: j1}]}}
  - await: {peer: old, dir: down, message: queue.notify}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: j2}]}, save: {m: deliveries.0}}
  - {do: queue.info, on: p, args: {route: $R}, ok: {gate: concurrency, running: 2, ready: 7}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $m.message_id, token: $m.token, sent_at: $m.sent_at, outcome: complete}]}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: j3}]}}
  # A new bucket is full, and a release without the mark refunds nothing.
  - {do: queue.configure, on: p, args: {route: $R, concurrency: 0, rate: 1, burst: 2}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: j4}, {body: j5}]}, save: {m: deliveries.1}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $m.message_id, token: $m.token, sent_at: $m.sent_at, outcome: release}]}}
  - advance: {ms: 999}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: []}}
  - {do: queue.info, on: p, args: {route: $R}, ok: {gate: rate}}
  - advance: {ms: 51}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: j5}]}}
  - advance: {s: 5}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: j6}, {body: j7}]}}
  - advance: {s: 5}
  - restart_broker: b1
  - {peer: p2, capabilities: [lifecycle, job_control]}
  - {do: queue.take, on: p2, args: $take, ok: {deliveries: []}}
  - advance: {ms: 1050}
  - {do: queue.take, on: p2, args: $take, ok: {deliveries: [{body: j1}]}}
