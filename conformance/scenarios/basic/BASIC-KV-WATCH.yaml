# yaml-language-server: $schema=../schema.json
id: BASIC-KV-WATCH
title: a watch reports another client's write
proves: [K-34]
subject: client
time: real
first_level: kv
needs: [kv]
budget_ms: 30000
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - connect: c2
  - {do: kv.watch, on: c1, as: s1, args: {selector: "kv://$REALM/a/*"}}
  - {do: kv.put, on: c2, args: {route: $R, key: "0a", bytes: "01"}}
  - {do: sub.read, of: s1, ok: {items: [{route: $R}]}}
