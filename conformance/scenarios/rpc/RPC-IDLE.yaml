# yaml-language-server: $schema=../schema.json
id: RPC-IDLE
title: a call without a budget lasts while frames come
proves: [P-20, P-23, P-24]
refuses: [P-18, P-20, P-23]
time: virtual
broker: {settings: {limits: {rpc_timeout_ms: 1000}}}
codes: [RPC_TIMEOUT]
subject: broker
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}, C: {$bytes: CCCCCCCCCCCCCCCC}}
steps:
  - peer: p
  - peer: w
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/a", max_concurrent: 1}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}}
  - each: {in: [0, 1], var: n, steps: [{advance: {ms: 999}}, {send: w, message: rpc.response, value: {call_id: $A, sequence: $n, last: false, body: $hi}}, {expect: p, message: rpc.response, where: {call_id: $A, sequence: $n, last: false}}]}
  - advance: {ms: 999}
  - count: {peer: p, dir: down, message: rpc.response, is: 2}
  - {send: p, message: rpc.call, value: {call_id: $B, route: "$R/a", body: $hi, ext: {budget: 900}}}
  - {send: p, message: rpc.call, value: {call_id: $C, route: "$R/a", body: $hi}}
  - {do: notice.unsubscribe, on: p, args: {subscription_id: 0}}
  - advance: {ms: 250}
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, code: RPC_TIMEOUT}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}, where: {call_id: $B, ext: {$absent: true}}}
  - {do: rpc.unsubscribe_worker, on: w, args: {pattern: "$R/a"}}
  - advance: {ms: 1000}
  - {expect: p, message: rpc.response, where: {call_id: $C, sequence: 0, code: RPC_TIMEOUT}}
  - count: {peer: w, dir: down, message: rpc.lifecycle, is: 0}
