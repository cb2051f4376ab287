# yaml-language-server: $schema=../schema.json
id: KV-SDK-TRANSACTION
title: a transaction ends however its function ends, and is of no use afterwards
proves: [K-30, K-32]
refuses: [K-32]
codes: [KV_KEY_EXISTS, KV_WRITE_IN_READONLY]
subject: client
time: virtual
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - {start: kv.run, on: c1, as: v, call: view, args: {route: $R, read_only: true}}
  - event: {of: v, ev: kv.body}
  - {start: kv.run, on: c1, as: t1, call: first, args: {route: $R}}
  - event: {of: t1, ev: kv.body}
  - each: {in: ["0a", "0b", "0c", "0d"], var: k, steps: [{do: kv.put, of: t1, args: {key: $k, bytes: "01"}}]}
  - {do: kv.insert, of: t1, args: {key: "0a", bytes: "02"}, err: KV_KEY_EXISTS}
  - {do: kv.insert, of: t1, args: {key: "0e", bytes: "02"}}
  - {do: kv.delete_range, of: t1, args: {start: "0b", end: "0d"}}
  - {do: kv.delete, of: t1, args: {key: "0e"}}
  - {do: kv.get, of: t1, args: {key: "0a"}, ok: {bytes: "01"}}
  - {do: kv.scan, of: t1, ok: {items: [{key: "0a"}, {key: "0d"}]}}
  - {do: kv.finish, of: t1}
  - join: first
  - mark: over
  - {do: kv.put, of: t1, args: {key: "0f"}, err: handle.stale}
  - {do: kv.get, of: t1, args: {key: "0a"}, err: handle.stale}
  - settle: all
  - count: {link: c1, dir: up, since: over, is: 0}
  # The view began before that commit, and cannot write.
  - {do: kv.get, of: v, args: {key: "0a"}, ok: {bytes: {$absent: true}}}
  - {do: kv.put, of: v, args: {key: "0a"}}
  - {do: kv.finish, of: v}
  - {join: view, err: KV_WRITE_IN_READONLY}
  - {start: kv.run, on: c1, as: t2, call: failed, args: {route: $R}}
  - event: {of: t2, ev: kv.body}
  - {do: kv.delete, of: t2, args: {key: "0a"}}
  - {do: kv.finish, of: t2, args: {fail: broken}}
  - {join: failed, err: {class: Native}}
  - {start: kv.run, on: c1, as: t3, call: left, args: {route: $R}}
  - event: {of: t3, ev: kv.body}
  - {do: kv.delete, of: t3, args: {key: "0d"}}
  - cancel: left
  - {join: left, cancelled: true}
  - {do: kv.scan, on: c1, args: {route: $R}, ok: {items: [{key: "0a", bytes: "01"}, {key: "0d", bytes: "01"}]}}
  - settle: all
  - count: {link: c1, dir: up, message: kv.commit, is: 1}
  - {broker_stats: b1, is: {transactions: 0}}
