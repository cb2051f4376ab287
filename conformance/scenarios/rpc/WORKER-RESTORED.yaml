# yaml-language-server: $schema=../schema.json
id: WORKER-RESTORED
title: a worker comes back in every session, also after a refusal
proves: [P-43, P-46]
refuses: [P-46]
codes: [RPC_SUBSCRIPTION_LIMIT, RPC_WORKER_NOT_FOUND]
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
  - {do: rpc.send, of: w1, args: {request: 1}}
  - answer: {link: c1, dir: up, message: rpc.subscribe_worker, form: refusal, value: {code: RPC_SUBSCRIPTION_LIMIT, message: refused}}
  - reset: c1
  - event: {of: w1, ev: rpc.cancelled, where: {request: 1}}
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, code: RPC_WORKER_NOT_FOUND}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - repeat: {times: 4, steps: [{advance: {ms: 250}}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - advance: {ms: 500}
  - event: {of: w1, ev: rpc.request, where: {request: 2}}
  - {do: rpc.finish, of: w1, args: {request: 2, bytes: "6869"}}
  - {expect: p, message: rpc.response, where: {call_id: $B, body: $hi}}
  # Frames in the window are no unconfirmed notices.
  - {do: notice.flush, on: c1, ok: {refusals: []}}
