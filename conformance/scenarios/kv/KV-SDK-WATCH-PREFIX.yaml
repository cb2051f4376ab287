# yaml-language-server: $schema=../schema.json
id: KV-SDK-WATCH-PREFIX
title: without CHANGES a watched prefix yields everything, then differences, also those that a gap has hidden
proves: [K-34]
refuses: [K-34]
codes: [KV_BUSY, KV_UNAUTHORIZED]
subject: client
time: virtual
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - {link: c1, hides: [kv_control]}
  - connect: c1
  - connect: c2
  - {do: kv.watch_prefix, on: c1, as: s0, args: {route: "kv://$REALM/a/*"}}
  - {do: sub.read, of: s0, err: config.invalid}
  - hold: {link: c1, dir: down, message: kv.subscribe, as: subscribed}
  - {do: kv.watch_prefix, on: c1, as: s1, args: {route: $R, prefix: "0a"}}
  - settle: all
  - count: {link: c1, dir: up, message: kv.begin, is: 0}
  - release: subscribed
  - {do: sub.read, of: s1, ok: {items: [{changes: []}]}}
  # Hints that come during a read are one further read.
  - hold: {link: c1, dir: up, message: kv.scan, as: reading}
  - {do: kv.put, on: c2, args: {route: $R, key: "0a02", bytes: "01"}}
  - await: {link: c1, dir: up, message: kv.scan, n: 2, at: read}
  - each: {in: ["0a03", "0a01", "0b"], var: k, steps: [{do: kv.put, on: c2, args: {route: $R, key: $k, bytes: "01"}}]}
  - settle: all
  - release: reading
  - do: sub.read
    of: s1
    args: {n: 2}
    ok: {items: [{changes: [{key: "0a02", bytes: "01"}]}, {changes: [{key: "0a01", bytes: "01"}, {key: "0a03", bytes: "01"}]}]}
  - settle: all
  - count: {link: c1, dir: up, message: kv.scan, is: 3}
  # A commit that changes nothing yields nothing.
  - {do: kv.put, on: c2, args: {route: $R, key: "0a01", bytes: "01"}}
  - settle: all
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - {do: kv.put, on: c2, args: {route: $R, key: "0a03", bytes: ""}}
  - {do: kv.delete, on: c2, args: {route: $R, key: "0a02"}}
  - answer: {link: c1, dir: up, message: kv.scan, form: refusal, value: {code: KV_BUSY, message: full}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - advance: {ms: 250}
  - {do: sub.read, of: s1, ok: {items: [{changes: [{key: "0a02", bytes: {$absent: true}}, {key: "0a03", bytes: ""}]}]}}
  - answer: {link: c1, dir: up, message: kv.begin, form: refusal, value: {code: KV_UNAUTHORIZED, message: denied}}
  - {do: kv.delete, on: c2, args: {route: $R, key: "0a01"}}
  - {do: sub.read, of: s1, err: KV_UNAUTHORIZED}
  - await: {link: c1, dir: down, message: kv.unsubscribe}
