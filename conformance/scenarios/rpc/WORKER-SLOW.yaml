# yaml-language-server: $schema=../schema.json
id: WORKER-SLOW
title: a call lasts as long as its own timeout, and a cancelled handler that runs on costs only its slot
proves: [P-21, P-32]
codes: [RPC_TIMEOUT]
subject: client
time: virtual
needs: [rpc]
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}}
steps:
  - connect: c1
  - {do: rpc.serve, on: c1, as: w1, args: {selector: "$R/a", concurrency: 1}}
  - {start: rpc.call, on: c1, call: long, args: {route: $R/a, timeout_ms: 120000}}
  - event: {of: w1, ev: rpc.request, where: {request: 1}}
  - repeat: {times: 7, steps: [{advance: {s: 5}}]}
  - {do: rpc.finish, of: w1, args: {request: 1, bytes: "6869"}}
  - {join: long, ok: {bytes: "6869"}}
  - settle: all
  # Without the acknowledgement of its cancellation, the broker takes the handler to be running.
  - hold_alone: {link: c1, dir: up, message: rpc.cancel, as: cleaned}
  - peer: p
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi, ext: {budget: 1000}}}
  - event: {of: w1, ev: rpc.request, where: {request: 2}}
  - advance: {ms: 1250}
  - {expect: p, message: rpc.response, where: {call_id: $A, code: RPC_TIMEOUT}}
  - {send: p, message: rpc.call, value: {call_id: $B, route: "$R/a", body: $hi}}
  - {do: notice.unsubscribe, on: p, args: {subscription_id: 0}}
  - advance: {ms: {$sum: [$bound.rpc_cancel_grace_ms, 500]}}
  - events: {of: c1, ev: client.state, where: {state: reconnecting}, is: 0}
  - events: {of: w1, ev: rpc.request, is: 2}
  - lift: cleaned
  - event: {of: w1, ev: rpc.request, where: {request: 3}}
