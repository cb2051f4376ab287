# yaml-language-server: $schema=../schema.json
id: WORKER-SMALL-MESSAGES
title: a result that the broker would not accept fails its call and not the session
refuses: [P-45]
broker: {settings: {limits: {frame_recv_max: 8192}}}
codes: [RPC_BACKEND_ERROR]
subject: client
time: virtual
needs: [rpc]
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}}
steps:
  - connect: c1
  - peer: p
  - {do: rpc.serve, on: c1, as: w1, args: {selector: "$R/a", concurrency: 1}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi}}
  - event: {of: w1, ev: rpc.request, where: {request: 1}}
  - {do: rpc.finish, of: w1, args: {request: 1, bytes: {$repeat: {text: "00", times: 8192}}}}
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, code: RPC_BACKEND_ERROR}}
