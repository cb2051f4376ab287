# yaml-language-server: $schema=../schema.json
id: KV-SDK-CANCEL
title: a parked writer that is abandoned is cancelled in the broker, and changes nothing
proves: [K-36]
refuses: [K-36]
subject: client
time: virtual
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - connect: c2
  - {start: kv.run, on: c2, as: other, call: holding, args: {route: $R}}
  - event: {of: other, ev: kv.body}
  - {start: kv.put, on: c1, call: put, args: {route: $R, key: "0a"}}
  - {start: kv.run, on: c1, as: t1, call: run, args: {route: $R}}
  - {start: commit.apply, on: c1, call: commit, args: {parts: [{kind: put, route: $R, key: "0b"}]}}
  - await: {link: c1, dir: down, message: session.parked, n: 3}
  - each: {in: [put, run, commit], var: name, steps: [{cancel: $name}, {join: $name, cancelled: true}]}
  - await: {link: c1, dir: down, message: session.cancelled, n: 3}
  # The client need not have heard that the write is parked. A late PARKED is ignored, like one for an unknown request.
  - hold: {link: c1, dir: down, message: session.parked, as: late}
  - {start: kv.put, on: c1, call: early, args: {route: $R, key: "0c"}}
  - await: {link: c1, dir: down, message: session.parked, n: 4, at: read}
  - cancel: early
  - {join: early, cancelled: true}
  - release: late
  - await: {link: c1, dir: down, message: session.cancelled, n: 4}
  - {inject: c1, dir: down, message: session.parked, value: {correlation_id: 999}}
  - {do: kv.finish, of: other}
  - join: holding
  - {do: kv.scan, on: c1, args: {route: $R}, ok: {items: []}}
  - settle: all
  - {broker_stats: b1, is: {transactions: 0}}
  - events: {of: t1, ev: kv.body, is: 0}
  - {do: client.status, on: c1, ok: {state: ready, sessions: 1}}
