# yaml-language-server: $schema=../schema.json
id: RPC-DENIED
title: serving needs all permissions and calling that to write, and families hear nothing of each other
refuses: [P-02, P-03, P-04]
auth: [token]
auth_reason: it is about tokens
codes: [RPC_ROUTE_NOT_REGISTERED, RPC_UNAUTHORIZED]
subject: broker
time: real
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}}
steps:
  - {mint: writer, permissions: ["$R/a#write", "$R/b#read"]}
  - {mint: stranger, family: ops}
  - {peer: p, token: $writer}
  - {peer: w, token: $stranger}
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/*", max_concurrent: 1}}
  - {do: rpc.subscribe_worker, on: p, args: {pattern: "$R/a", max_concurrent: 1}, err: RPC_UNAUTHORIZED}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/b", body: $hi}}
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, code: RPC_UNAUTHORIZED}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi}}
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, code: RPC_ROUTE_NOT_REGISTERED}}
