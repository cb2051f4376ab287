# yaml-language-server: $schema=../schema.json
id: RPC-LEAVING
title: calls outlast a registration, waiting ones also their worker, and none its caller
proves: [P-13, P-14, P-18, P-37]
refuses: [P-13]
time: virtual
codes: [RPC_ROUTE_NOT_REGISTERED, RPC_WORKER_NOT_FOUND]
subject: broker
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}, C: {$bytes: CCCCCCCCCCCCCCCC}, D: {$bytes: DDDDDDDDDDDDDDDD}, E: {$bytes: EEEEEEEEEEEEEEEE}}
steps:
  - peer: p
  - peer: w
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/a", max_concurrent: 2, ext: {cancellation: true}}}
  - each: {in: [$A, $B, $C, $D], var: id, steps: [{send: p, message: rpc.call, value: {call_id: $id, route: "$R/a", body: $hi}}]}
  - {do: notice.unsubscribe, on: p, args: {subscription_id: 0}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}}
  - {do: rpc.unsubscribe_worker, on: w, args: {pattern: "$R/a"}}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: $hi}}
  - {expect: p, message: rpc.response, where: {call_id: $A, body: $hi}}
  - {send: p, message: rpc.call, value: {call_id: $E, route: "$R/a", body: $hi}}
  - {expect: p, message: rpc.response, where: {call_id: $E, sequence: 0, code: RPC_ROUTE_NOT_REGISTERED}}
  - {disconnect: w, how: rst}
  - {expect: p, message: rpc.response, where: {call_id: $B, sequence: 0, code: RPC_WORKER_NOT_FOUND}}
  - peer: again
  - {do: rpc.subscribe_worker, on: again, args: {pattern: "$R/*", max_concurrent: 1, ext: {cancellation: true}}}
  - {expect: again, message: rpc.invoke, save: {x: call_id}}
  - order: {peer: again, frames: [{dir: down, message: rpc.subscribe_worker}, {dir: down, message: rpc.invoke}]}
  - disconnect: p
  - {expect: again, message: rpc.lifecycle, where: {signal: {call_id: $x, reason: caller_gone}}}
  - {send: again, message: rpc.cancel, value: {note: {$variant: done, call_id: $x}}}
  - settle: all
  - count: {peer: again, dir: down, message: rpc.invoke, is: 1}
