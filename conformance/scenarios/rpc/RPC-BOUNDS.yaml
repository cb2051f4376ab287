# yaml-language-server: $schema=../schema.json
id: RPC-BOUNDS
title: calls wait beyond rpc_running_max, and are refused beyond the bounds of those that wait
proves: [P-17]
refuses: [P-06, P-17]
time: virtual
broker: {settings: {limits: {rpc_running_max: 1, rpc_pending_max: 3, rpc_pending_per_route_max: 1, rpc_pending_per_session_max: 2}}}
codes: [RPC_BACKPRESSURE]
subject: broker
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}, C: {$bytes: CCCCCCCCCCCCCCCC}, D: {$bytes: DDDDDDDDDDDDDDDD}}
steps:
  - peer: p
  - peer: w
  - peer: q
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/*", max_concurrent: 9, ext: {cancellation: true}}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}}
  - {send: p, message: rpc.cancel, value: {note: {$variant: give_up, call_id: $A, reason: 1}}}
  - {send: p, message: rpc.call, value: {call_id: $B, route: "$R/a", body: $hi}}
  - {send: p, message: rpc.call, value: {call_id: $C, route: "$R/a", body: $hi}}
  - {expect: p, message: rpc.response, where: {call_id: $C, sequence: 0, code: RPC_BACKPRESSURE}}
  - {send: p, message: rpc.call, value: {call_id: $C, route: "$R/b", body: $hi}}
  - {send: p, message: rpc.call, value: {call_id: $D, route: "$R/c", body: $hi}}
  - {expect: p, message: rpc.response, where: {call_id: $D, sequence: 0, code: RPC_BACKPRESSURE}}
  - {send: q, message: rpc.call, value: {call_id: $A, route: "$R/c", body: $hi}}
  - {send: q, message: rpc.call, value: {call_id: $B, route: "$R/d", body: $hi}}
  - {expect: q, message: rpc.response, where: {call_id: $B, sequence: 0, code: RPC_BACKPRESSURE}}
  - settle: all
  - count: {peer: w, dir: down, message: rpc.invoke, is: 1}
  - {send: w, message: rpc.cancel, value: {note: {$variant: done, call_id: $x}}}
  - each: {in: [a, b, c], var: leaf, steps: [{expect: w, message: rpc.invoke, save: {x: call_id}, where: {route: $R/$leaf}}, {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: $hi}}]}
  - {expect: q, message: rpc.response, where: {call_id: $A, body: $hi}}
