# yaml-language-server: $schema=../schema.json
id: WORKER-PLAIN
title: whatever a handler does ends its call, and the worker goes on
proves: [P-44, P-45]
refuses: [P-45]
codes: [RPC_BACKEND_ERROR]
subject: client
time: virtual
needs: [rpc, transfer]
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}, C: {$bytes: CCCCCCCCCCCCCCCC}, D: {$bytes: DDDDDDDDDDDDDDDD}, E: {$bytes: EEEEEEEEEEEEEEEE}}
steps:
  - {connect: c1, args: {body_max: $bound.rpc_response_body_max}}
  - peer: p
  - {do: rpc.serve, on: c1, as: w1, args: {selector: "$R/*", concurrency: 1}}
  - count: {link: c1, dir: up, message: rpc.subscribe_worker, is: 1, where: {max_concurrent: 1, ext: {cancellation: true}}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi, ext: {budget: 900}}}
  - each: {in: [$B, $C, $D, $E], var: id, steps: [{send: p, message: rpc.call, value: {call_id: $id, route: "$R/b", body: $hi}}]}
  - event: {of: w1, ev: rpc.request, where: {request: 1, route: $R/a, bytes: "6869", budget_ms: 900}}
  - set: {largest: {$repeat: {text: "00", times: $bound.rpc_response_body_max}}}
  - {do: rpc.send, of: w1, args: {request: 1, bytes: "${largest}00"}, err: config.invalid}
  - {do: rpc.send, of: w1, args: {request: 1, bytes: $largest}}
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, last: false, body: {$len: $bound.rpc_response_body_max}}}
  - {do: rpc.finish, of: w1, args: {request: 1, bytes: "6869"}}
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 1, last: true, body: $hi}}
  - event: {of: w1, ev: rpc.request, where: {request: 2, budget_ms: {$absent: true}}}
  - {do: rpc.send, of: w1, args: {request: 2}}
  - {do: rpc.finish, of: w1, args: {request: 2, fail: out of paper}}
  - {expect: p, message: rpc.response, where: {call_id: $B, sequence: 1, code: RPC_BACKEND_ERROR, message: {$contains: out of paper}}}
  - event: {of: w1, ev: rpc.request, where: {request: 3}}
  - {do: rpc.finish, of: w1, args: {request: 3, crash: true}}
  - {expect: p, message: rpc.response, where: {call_id: $C, sequence: 0, code: RPC_BACKEND_ERROR}}
  - event: {of: w1, ev: rpc.request, where: {request: 4}}
  - {do: rpc.finish, of: w1, args: {request: 4, bytes: "${largest}00"}}
  - {expect: p, message: rpc.response, where: {call_id: $D, sequence: 0, code: RPC_BACKEND_ERROR}}
  - event: {of: w1, ev: rpc.request, where: {request: 5}}
  - {send: p, message: rpc.cancel, value: {note: {$variant: give_up, call_id: $E, reason: 1}}}
  - event: {of: w1, ev: rpc.cancelled, where: {request: 5}}
  # A call of the same client, whose result looks like a failure.
  - {start: rpc.call, on: c1, call: own, args: {route: $R/a}}
  - event: {of: w1, ev: rpc.request, where: {request: 6}}
  - {do: rpc.finish, of: w1, args: {request: 6, bytes: "010000177100000000"}}
  - {join: own, ok: {bytes: "010000177100000000"}}
  - settle: all
  - count: {link: c1, dir: up, message: rpc.cancel, is: 6}
  - {do: notice.flush, on: c1, ok: {refusals: []}}
