# yaml-language-server: $schema=../schema.json
id: BASIC-KV-SCAN
title: a scan returns the keys of a prefix over all pages, in both directions
proves: [K-33]
subject: client
time: real
first_level: kv
needs: [kv]
budget_ms: 30000
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - each: {in: ["0b", "0a02", "0a01", "0a03", "09"], var: k, steps: [{do: kv.put, on: c1, args: {route: $R, key: $k, bytes: $k}}]}
  - {do: kv.scan, on: c1, args: {route: $R, prefix: "0a", page_size: 2}, ok: {items: [{key: "0a01", bytes: "0a01"}, {key: "0a02"}, {key: "0a03"}]}}
  - {do: kv.scan, on: c1, args: {route: $R, prefix: "0a", page_size: 2, reverse: true}, ok: {items: [{key: "0a03"}, {key: "0a02"}, {key: "0a01"}]}}
