# yaml-language-server: $schema=../schema.json
id: KV-DENIED
title: the mode of a BEGIN decides which permission it needs, and families share neither data nor writers nor hints
proves: [K-20]
refuses: [A-37, K-01]
codes: [KV_UNAUTHORIZED]
auth: [token]
auth_reason: it is about tokens
subject: broker
time: real
vars: {R: "kv://$REALM/a/k", denied: {code: KV_UNAUTHORIZED, text: "unauthorized: permission denied"}}
steps:
  - {mint: reads, permissions: ["kv://$REALM/a/*#read"]}
  - {mint: writes, permissions: ["kv://$REALM/a/*#write"]}
  - {mint: other, family: ops}
  - {peer: reader, token: $reads}
  - {peer: writer, token: $writes}
  - {peer: stranger, token: $other}
  - {do: kv.begin, on: reader, args: {route: $R, mode: read_write}, err: $denied}
  - {do: kv.begin, on: reader, args: {route: "$REALM/b/k", mode: read_only}, err: $denied}
  - {do: kv.begin, on: reader, args: {route: "kv://$REALM/b/k", mode: 2}, err: KV_INVALID_MODE}
  - {do: kv.begin, on: writer, args: {route: $R, mode: read_only}, err: $denied}
  - {do: kv.subscribe, on: writer, args: {pattern: $R}, err: $denied}
  - {do: kv.subscribe, on: reader, args: {pattern: "kv://$REALM/**"}, err: $denied}
  - each: {in: [reader, stranger], var: p, steps: [{do: kv.subscribe, on: $p, args: {pattern: "kv://$REALM/a/*"}}]}
  - {do: kv.begin, on: stranger, args: {route: $R, mode: read_write}}
  - {do: kv.begin, on: writer, args: {route: $R, mode: read_write}, save: {t: tx}}
  - {do: kv.put, on: writer, args: {tx: $t, route: $R, key: a, value: x}}
  - {do: kv.commit, on: writer, args: {tx: $t, route: $R}}
  - {expect: reader, message: kv.notify}
  - each:
      in: [{on: reader, pairs: [{key: a}]}, {on: stranger, pairs: []}]
      var: row
      steps:
        - {do: kv.begin, on: $row.on, args: {route: $R, mode: read_only}, save: {t: tx}}
        - {do: kv.scan, on: $row.on, args: {tx: $t, route: $R, reverse: false}, ok: {pairs: $row.pairs}}
  - count: {peer: stranger, dir: down, message: kv.notify, is: 0}
