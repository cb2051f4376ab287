# yaml-language-server: $schema=../schema.json
id: WORKER-DRAIN
title: a worker and a client that drain take no new calls and finish those that they have
proves: [P-46]
codes: [RPC_ROUTE_NOT_REGISTERED]
subject: client
time: virtual
needs: [rpc]
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}}
steps:
  - connect: c1
  - peer: p
  - {do: rpc.serve, on: c1, as: w1, args: {selector: "$R/b", concurrency: 2}}
  - hold: {link: c1, dir: down, message: rpc.invoke, as: underway}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/b", body: $hi}}
  - {do: notice.unsubscribe, on: p, args: {subscription_id: 0}}
  - {start: rpc.drain, of: w1, call: worker}
  - settle: all
  - {send: p, message: rpc.call, value: {call_id: $B, route: "$R/b", body: $hi}}
  - {expect: p, message: rpc.response, where: {call_id: $B, sequence: 0, code: RPC_ROUTE_NOT_REGISTERED}}
  - release: underway
  - event: {of: w1, ev: rpc.request, where: {request: 1}}
  - settle: all
  - pending: worker
  - hold: {link: c1, dir: up, message: rpc.response, as: result}
  - {do: rpc.finish, of: w1, args: {request: 1, bytes: "6869"}}
  - settle: all
  - pending: worker
  - release: result
  - join: worker
  - {expect: p, message: rpc.response, where: {call_id: $A, body: $hi}}
  - {do: rpc.serve, on: c1, as: w2, args: {selector: "$R/b", concurrency: 1}}
  - {do: rpc.subscribe_worker, on: p, args: {pattern: "$R/a", max_concurrent: 1, ext: {cancellation: true}}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/b", body: $hi}}
  - event: {of: w2, ev: rpc.request, where: {request: 1}}
  - {start: client.drain, on: c1, call: client}
  - settle: all
  - count: {link: c1, dir: up, message: rpc.unsubscribe_worker, is: 2}
  # A handler may still use the client.
  - {start: rpc.call, on: c1, call: nested, args: {route: $R/a}}
  - {expect: p, message: rpc.invoke, save: {x: call_id}}
  - {do: rpc.finish, of: w2, args: {request: 1, bytes: "6869"}}
  - {expect: p, message: rpc.response, where: {call_id: $A, body: $hi}}
  - settle: all
  - pending: client
  - {send: p, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: $hi}}
  - {join: nested, ok: {bytes: "6869"}}
  - join: client
