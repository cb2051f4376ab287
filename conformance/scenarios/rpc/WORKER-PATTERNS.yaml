# yaml-language-server: $schema=../schema.json
id: WORKER-PATTERNS
title: a call goes to the worker whose credit it has, and a serve that fails leaves nothing
proves: [P-10, P-44]
refuses: [P-44]
codes: [RPC_BACKPRESSURE, RPC_UNAUTHORIZED, RPC_WORKER_NOT_FOUND]
subject: client
time: virtual
needs: [rpc]
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}, C: {$bytes: CCCCCCCCCCCCCCCC}}
steps:
  - connect: c1
  - peer: p
  - {do: rpc.serve, on: c1, as: w1, args: {selector: "$R/a*", concurrency: 1}, err: config.invalid}
  - set: {many: {$sum: [$bound.rpc_worker_credit_max, 1]}}
  - {do: rpc.serve, on: c1, as: w1, args: {selector: "$R/*", concurrency: $many}, err: config.invalid}
  - answer: {link: c1, dir: up, message: rpc.subscribe_worker, form: refusal, value: {code: RPC_UNAUTHORIZED, message: refused}}
  - {do: rpc.serve, on: c1, as: w1, args: {selector: "$R/*", concurrency: 1}, err: RPC_UNAUTHORIZED}
  - hold: {link: c1, dir: down, message: rpc.subscribe_worker, as: reply}
  - {start: rpc.serve, on: c1, as: w0, call: unwanted, args: {selector: "$R/*"}}
  - settle: all
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi}}
  - {do: notice.unsubscribe, on: p, args: {subscription_id: 0}}
  - cancel: unwanted
  - {join: unwanted, cancelled: true}
  - settle: all
  - release: reply
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, code: RPC_BACKPRESSURE}}
  - settle: all
  - broker_stats: b1
    is: {registrations: 0}
  - {do: rpc.serve, on: c1, as: w1, args: {selector: "$R/*", concurrency: 2}}
  - {do: rpc.serve, on: c1, as: w2, args: {selector: "$R/*", concurrency: 1}, err: config.invalid}
  - {do: rpc.serve, on: c1, as: w2, args: {selector: "$R/a", concurrency: 2}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/b", body: $hi}}
  - event: {of: w1, ev: rpc.request, where: {request: 1}}
  - {do: rpc.finish, of: w1, args: {request: 1}}
  - {send: p, message: rpc.call, value: {call_id: $B, route: "$R/a", body: $hi}}
  - event: {of: w2, ev: rpc.request, where: {request: 1}}
  - {send: p, message: rpc.call, value: {call_id: $C, route: "$R/a", body: $hi}}
  - event: {of: w1, ev: rpc.request, where: {request: 2}}
  - {do: rpc.close, of: w2}
  - event: {of: w2, ev: rpc.cancelled, where: {request: 1}}
  - {expect: p, message: rpc.response, where: {call_id: $B, sequence: 0, code: RPC_WORKER_NOT_FOUND}}
  - {do: rpc.serve, on: c1, as: w3, args: {selector: "$R/a", concurrency: 1}}
