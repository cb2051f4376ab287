# yaml-language-server: $schema=../schema.json
id: WORKER-GOAWAY
title: a client finishes its handlers before it leaves a session, and serves on in the next
proves: [P-46, W-67]
codes: [RPC_ROUTE_NOT_REGISTERED, RPC_WORKER_NOT_FOUND]
subject: client
time: virtual
needs: [rpc]
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}}
steps:
  - connect: c1
  - peer: p
  - {do: rpc.serve, on: c1, as: w1, args: {selector: "$R/a", concurrency: 1}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi}}
  - {send: p, message: rpc.call, value: {call_id: $B, route: "$R/a", body: $hi}}
  - {do: notice.unsubscribe, on: p, args: {subscription_id: 0}}
  - event: {of: w1, ev: rpc.request, where: {request: 1}}
  - {inject: c1, dir: down, message: session.goaway, value: {grace_ms: 1000, code: 9202, reason: replaced}}
  - event: {of: c1, ev: client.state, where: {state: draining}}
  - advance: {ms: 500}
  - count: {link: c1, dir: up, message: rpc.unsubscribe_worker, is: 1}
  # A handler may still use the session.
  - {do: rpc.call, on: c1, args: {route: $R/nobody}, err: RPC_ROUTE_NOT_REGISTERED}
  - {do: rpc.send, of: w1, args: {request: 1}}
  - {do: rpc.finish, of: w1, args: {request: 1, bytes: "6869"}}
  - {expect: p, message: rpc.response, where: {call_id: $A, body: $hi}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - repeat: {times: 4, steps: [{advance: {ms: 250}}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - event: {of: w1, ev: rpc.request, where: {request: 2}}
  # A client that closes cancels its handlers before it waits for anything.
  - {do: lease.acquire, on: c1, as: l1, args: {route: "lease://$REALM/q/a", ttl_ms: 30000}}
  - hold: {link: c1, dir: down, message: lease.release, as: released}
  - {start: client.close, on: c1, call: close}
  - event: {of: w1, ev: rpc.cancelled, where: {request: 2}}
  - settle: all
  - release: released
  - join: close
  - {expect: p, message: rpc.response, where: {call_id: $B, sequence: 0, code: RPC_WORKER_NOT_FOUND}}
