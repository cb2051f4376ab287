# yaml-language-server: $schema=../schema.json
id: BASIC-RPC-CALL
title: a call returns its worker's frames joined, and fails without a worker
proves: [P-40]
refuses: [P-40]
codes: [RPC_ROUTE_NOT_REGISTERED]
subject: client
time: real
first_level: rpc
needs: [rpc]
budget_ms: 30000
vars: {R: "rpc://$REALM/a"}
steps:
  - connect: c1
  - peer: w
  - {do: rpc.subscribe_worker, on: w, args: {pattern: $R, max_concurrent: 1}}
  - {start: rpc.call, on: c1, call: one, args: {route: $R, bytes: "00ff"}}
  - {expect: w, message: rpc.invoke, where: {route: $R, body: {$hex: "00ff"}}, save: {x: call_id}}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: false, body: {$hex: "01"}}}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 1, last: true, body: {$hex: "02"}}}
  - {join: one, ok: {bytes: "0102"}}
  - {do: rpc.call, on: c1, args: {route: $R/nobody}, err: RPC_ROUTE_NOT_REGISTERED}
