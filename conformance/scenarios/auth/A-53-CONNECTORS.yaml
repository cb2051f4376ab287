# yaml-language-server: $schema=../schema.json
id: A-53-CONNECTORS
title: only a permission that names the realm writes the definitions of connectors
proves: [A-53]
refuses: [A-53]
codes: [KV_UNAUTHORIZED]
subject: broker
time: virtual
auth: [token]
auth_reason: it is about tokens
vars: {R: "kv://fitz-connect/connectors/definitions"}
steps:
  - {mint: wild, permissions: ["kv://**"]}
  - {mint: named, permissions: ["kv://fitz-connect/**"]}
  - {peer: application, token: $wild}
  - {peer: operator, token: $named}
  - {do: kv.begin, on: application, args: {route: $R, mode: read_write}, err: KV_UNAUTHORIZED}
  - {do: kv.begin, on: application, args: {route: $R, mode: read_only}}
  - {do: kv.begin, on: operator, args: {route: $R, mode: read_write}}
