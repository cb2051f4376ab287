# yaml-language-server: $schema=../schema.json
id: BASIC-RPC-SERVE
title: a worker answers with its handler's frames and result, or with its failure
proves: [P-44, P-45]
codes: [RPC_BACKEND_ERROR]
subject: client
time: real
first_level: rpc
needs: [rpc]
budget_ms: 30000
vars: {R: "rpc://$REALM", A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}}
steps:
  - connect: c1
  - peer: p
  - {do: rpc.serve, on: c1, as: w1, args: {selector: "$R/*"}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: $R/a, body: {$hex: "00ff"}}}
  - event: {of: w1, ev: rpc.request, where: {request: 1, route: $R/a, bytes: "00ff"}}
  - {do: rpc.send, of: w1, args: {request: 1, bytes: "61"}}
  - {do: rpc.finish, of: w1, args: {request: 1, bytes: "62"}}
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, last: false, body: a}}
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 1, last: true, body: b}}
  - {send: p, message: rpc.call, value: {call_id: $B, route: $R/b, body: {$hex: "00"}}}
  - event: {of: w1, ev: rpc.request, where: {request: 2, route: $R/b}}
  - {do: rpc.finish, of: w1, args: {request: 2, fail: out of paper}}
  - {expect: p, message: rpc.response, where: {call_id: $B, code: RPC_BACKEND_ERROR, message: {$contains: out of paper}}}
