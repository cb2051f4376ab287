# yaml-language-server: $schema=../schema.json
id: KV-SDK-CHANGES
title: a watched prefix is scanned once, and then costs only what has changed
proves: [K-37]
transports: [tcp]
subject: client
time: virtual
needs: [kv, kv_control]
small_bodies: "BODY-SDK-STORED watches large values, which fill one reply sooner"
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - connect: c2
  - {do: kv.watch_prefix, on: c1, as: s0, args: {route: "kv://$REALM/a/*"}}
  - {do: sub.read, of: s0, err: config.invalid}
  - {do: kv.put, on: c2, args: {route: $R, key: "0a01", bytes: "01"}}
  - {do: kv.watch_prefix, on: c1, as: s1, args: {route: $R, prefix: "0a"}}
  - {do: sub.read, of: s1, ok: {items: [{changes: [{key: "0a01", bytes: "01"}]}]}}
  - mark: scanned
  - {do: kv.put, on: c2, args: {route: $R, key: "0b", bytes: "01"}}
  - count: {link: c1, dir: down, message: kv.changes, since: scanned, is: 0}
  # A commit is one item, in key order. An unchanged value and a key that was never there are no differences.
  - do: commit.apply
    on: c2
    args:
      parts:
        - {kind: put, route: $R, key: "0a04", bytes: "04"}
        - {kind: put, route: $R, key: "0a02", bytes: ""}
        - {kind: delete, route: $R, key: "0a01"}
        - {kind: delete, route: $R, key: "0a03"}
  - do: sub.read
    of: s1
    ok: {items: [{changes: [{key: "0a01", bytes: {$absent: true}}, {key: "0a02", bytes: ""}, {key: "0a04", bytes: "04"}]}]}
  - {do: kv.put, on: c2, args: {route: $R, key: "0a04", bytes: "04"}}
  - settle: all
  - {do: kv.set, on: c2, args: {route: $R, key: "0a05", bytes: "05", ttl_ms: 1000}}
  - {do: sub.read, of: s1, ok: {items: [{changes: [{key: "0a05", bytes: "05"}]}]}}
  - advance: {s: 2}
  - {do: sub.read, of: s1, ok: {items: [{changes: [{key: "0a05", bytes: {$absent: true}}]}]}}
  # Neither a long silence nor a lost session needs a scan.
  - repeat: {times: 8, steps: [{settle: all}, {advance: {s: 5}}]}
  - cut: c1
  - {do: kv.delete, on: c2, args: {route: $R, key: "0a02"}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - advance: {s: 1}
  - {do: sub.read, of: s1, ok: {items: [{changes: [{key: "0a02", bytes: {$absent: true}}]}]}}
  - count: {link: c1, dir: up, message: kv.scan, since: scanned, is: 0}
  - mark: closing
  - {do: sub.close, of: s1}
  - await: {link: c1, dir: up, message: session.cancel, since: closing}
always:
  - count: {link: c1, dir: up, message: kv.subscribe, is: 0}
