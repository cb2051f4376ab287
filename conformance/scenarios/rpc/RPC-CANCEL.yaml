# yaml-language-server: $schema=../schema.json
id: RPC-CANCEL
title: every state of a call has its answer to a cancellation
proves: [P-30, P-31, P-32, P-33, P-34, P-35, P-38, P-39]
refuses: [P-33, P-34, P-35, P-38]
time: virtual
subject: broker
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}, C: {$bytes: CCCCCCCCCCCCCCCC}, D: {$bytes: DDDDDDDDDDDDDDDD}}
steps:
  - peer: p
  - peer: w
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/new", max_concurrent: 1, ext: {cancellation: true}}}
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/old", max_concurrent: 1}}
  - each: {in: [$A, $B, $C], var: id, steps: [{send: p, message: rpc.call, value: {call_id: $id, route: "$R/new", body: $hi}}]}
  - {expect: w, message: rpc.invoke, save: {x: call_id}}
  - {send: w, message: rpc.cancel, value: {note: {$variant: done, call_id: $x}}}
  - {send: w, message: rpc.cancel, value: {note: {$variant: give_up, call_id: $A, reason: 1}}}
  - {expect: w, message: rpc.lifecycle, where: {signal: {call_id: $A, status: unknown}}}
  - {send: p, message: rpc.cancel, value: {note: {$variant: give_up, call_id: $B, reason: 1}}}
  - {expect: p, message: rpc.lifecycle, where: {signal: {call_id: $B, status: removed}}}
  - {send: p, message: rpc.cancel, value: {note: {$variant: give_up, call_id: $A, reason: 1}}}
  - {expect: p, message: rpc.lifecycle, where: {signal: {call_id: $A, status: signalled}}}
  - {expect: w, message: rpc.lifecycle, where: {signal: {call_id: $x, reason: requested}}}
  - {send: p, message: rpc.cancel, value: {note: {$variant: give_up, call_id: $A, reason: 1}}}
  - {expect: p, message: rpc.lifecycle, where: {signal: {call_id: $A, status: finished}}}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: $hi}}
  - {send: p, message: rpc.cancel, value: {note: {$variant: done, call_id: $x}}}
  - settle: all
  - count: {peer: w, dir: down, message: rpc.invoke, is: 1}
  - {send: w, message: rpc.cancel, value: {note: {$variant: done, call_id: $x}}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: $hi}}
  - {expect: p, message: rpc.response, where: {call_id: $C, body: $hi}}
  - {send: p, message: rpc.call, value: {call_id: $D, route: "$R/old", body: $hi}}
  - {send: p, message: rpc.cancel, value: {note: {$variant: give_up, call_id: $D, reason: 1}}}
  - {expect: p, message: rpc.lifecycle, where: {signal: {call_id: $D, status: unsupported}}}
  - {send: w, message: rpc.response, value: {call_id: $D, sequence: 0, last: true, body: $hi}}
  - {expect: p, message: rpc.response, where: {call_id: $D, body: $hi}}
  - {send: p, message: rpc.cancel, value: {note: {$variant: give_up, call_id: $D, reason: 1}}}
  - {expect: p, message: rpc.lifecycle, where: {signal: {call_id: $D, status: finished}}}
  - count: {peer: p, dir: down, message: rpc.response, is: 2}
  - count: {peer: w, dir: down, message: rpc.invoke, is: 3}
