# yaml-language-server: $schema=../schema.json
id: KV-TRANSACTIONS
title: one writer for each route sees its own writes, and a reader sees the moment of its BEGIN
proves: [K-02, K-03, K-04, K-08, K-20, K-22, C-29]
refuses: [K-02, K-03, K-08]
codes: [KV_ISOLATION_CONFLICT, KV_WRITE_IN_READONLY, KV_KEY_EXISTS]
subject: broker
time: real
vars: {R: "kv://$REALM/a/k", absent: {value: {$absent: true}}}
steps:
  - peer: p1
  - peer: p2
  - {do: kv.begin, on: p1, args: {route: $R, mode: read_write}, save: {w: tx}}
  - each: {in: [p1, p2], var: p, steps: [{do: kv.begin, on: $p, args: {route: $R, mode: read_write}, err: KV_ISOLATION_CONFLICT}]}
  - each: {in: [a, b], var: key, steps: [{do: kv.insert, on: p1, args: {tx: $w, route: $R, key: $key, value: old}}]}
  - {do: kv.insert, on: p1, args: {tx: $w, route: $R, key: a, value: twice}, err: KV_KEY_EXISTS}
  - {do: kv.delete, on: p1, args: {tx: $w, route: $R, key: none}}
  - {do: kv.get, on: p1, args: {tx: $w, route: $R, key: a}, ok: {value: old}}
  - {do: kv.begin, on: p2, args: {route: $R, mode: read_only}, save: {early: tx}}
  - {do: kv.get, on: p2, args: {tx: $early, route: $R, key: a}, ok: $absent}
  - count: {peer: p2, dir: down, message: kv.get, size: 16, is: 1} # label, header and two bytes
  - {do: kv.commit, on: p1, args: {tx: $w, route: $R}}
  - {do: kv.get, on: p2, args: {tx: $early, route: $R, key: a}, ok: $absent}
  - {do: kv.begin, on: p2, args: {route: $R, mode: read_only}, save: {r: tx}}
  - {do: kv.put, on: p2, args: {tx: $r, route: $R, key: c, value: x}, err: KV_WRITE_IN_READONLY}
  - {do: kv.insert, on: p2, args: {tx: $r, route: $R, key: c, value: x}, err: KV_WRITE_IN_READONLY}
  - {do: kv.delete, on: p2, args: {tx: $r, route: $R, key: a}, err: KV_WRITE_IN_READONLY}
  - {do: kv.delete_range, on: p2, args: {tx: $r, route: $R, start: a, end: z}, err: KV_WRITE_IN_READONLY}
  # Open readers keep no writer out, and what is rolled back was never there.
  - {do: kv.begin, on: p1, args: {route: $R, mode: read_write}, save: {w: tx}}
  - {do: kv.put, on: p1, args: {tx: $w, route: $R, key: c, value: undone}}
  - {do: kv.rollback, on: p1, args: {tx: $w, route: $R}}
  - {do: kv.begin, on: p1, args: {route: $R, mode: read_write}, save: {w: tx}}
  - {do: kv.get, on: p1, args: {tx: $w, route: $R, key: c}, ok: $absent}
  - {do: kv.insert, on: p1, args: {tx: $w, route: $R, key: a, value: twice}, err: KV_KEY_EXISTS}
  - {do: kv.delete, on: p1, args: {tx: $w, route: $R, key: a}}
  - {do: kv.get, on: p1, args: {tx: $w, route: $R, key: a}, ok: $absent}
  - {do: kv.insert, on: p1, args: {tx: $w, route: $R, key: a, value: new}}
  - {do: kv.delete, on: p1, args: {tx: $w, route: $R, key: b}}
  # A route that begins with the other one has a keyspace and a writer of its own.
  - {do: kv.begin, on: p2, args: {route: "${R}a", mode: read_write}, save: {other: tx}}
  - {do: kv.scan, on: p2, args: {tx: $other, route: "${R}a", reverse: false}, ok: {pairs: []}}
  - {do: kv.put, on: p2, args: {tx: $other, route: "${R}a", key: "", value: other}}
  - {do: kv.commit, on: p2, args: {tx: $other, route: "${R}a"}}
  - {do: kv.commit, on: p1, args: {tx: $w, route: $R, ext: {persistence: sync}}}
  - {do: kv.scan, on: p2, args: {tx: $r, route: $R, reverse: false}, ok: {pairs: [{key: a, value: old}, {key: b, value: old}]}}
  - {do: kv.commit, on: p2, args: {tx: $r, route: $R}}
  - {do: kv.rollback, on: p2, args: {tx: $early, route: $R}}
  - {do: kv.begin, on: p2, args: {route: $R, mode: read_only}, save: {r: tx}}
  - {do: kv.scan, on: p2, args: {tx: $r, route: $R, reverse: false}, ok: {pairs: [{key: a, value: new}]}}
