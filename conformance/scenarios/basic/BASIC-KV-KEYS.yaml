# yaml-language-server: $schema=../schema.json
id: BASIC-KV-KEYS
title: a key is put with sync, read, inserted only once and deleted, and an empty value is not a missing one
proves: [K-30, K-35]
refuses: [K-35]
codes: [KV_KEY_EXISTS]
subject: client
time: real
first_level: kv
needs: [kv]
budget_ms: 30000
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: {$absent: true}}}
  - {do: kv.put, on: c1, args: {route: $R, key: "0a", bytes: "00ff"}}
  - count: {link: c1, dir: up, message: kv.write, at: read, where: {sync: true}, is: 1}
  - {do: kv.insert, on: c1, args: {route: $R, key: "0a", bytes: "01"}, err: KV_KEY_EXISTS}
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: "00ff"}}
  - {do: kv.insert, on: c1, args: {route: $R, key: "0b", bytes: ""}}
  - {do: kv.get, on: c1, args: {route: $R, key: "0b"}, ok: {bytes: ""}}
  - {do: kv.delete, on: c1, args: {route: $R, key: "0a"}}
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: {$absent: true}}}
