# yaml-language-server: $schema=../schema.json
id: BASIC-KV-TRANSACTION
title: a transaction commits when its function returns, and rolls back when it fails
proves: [K-30]
subject: client
time: real
first_level: kv
needs: [kv]
budget_ms: 30000
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - {start: kv.run, on: c1, as: t1, call: good, args: {route: $R}}
  - event: {of: t1, ev: kv.body}
  - {do: kv.put, of: t1, args: {key: "0a", bytes: "01"}}
  - {do: kv.get, of: t1, args: {key: "0a"}, ok: {bytes: "01"}}
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: {$absent: true}}}
  - {do: kv.finish, of: t1}
  - join: good
  - {start: kv.run, on: c1, as: t2, call: bad, args: {route: $R}}
  - event: {of: t2, ev: kv.body}
  - {do: kv.put, of: t2, args: {key: "0a", bytes: "02"}}
  - {do: kv.finish, of: t2, args: {fail: broken}}
  - {join: bad, err: {class: Native}}
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: "01"}}
