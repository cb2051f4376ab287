# yaml-language-server: $schema=../schema.json
id: RPC-BUDGET
title: neither waiting nor frames extend a budget, and a worker that does not stop is closed
proves: [P-21, P-22, P-24]
refuses: [P-24, P-32]
time: virtual
codes: [RPC_TIMEOUT]
subject: broker
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}}
steps:
  - peer: p
  - peer: w
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/a", max_concurrent: 1, ext: {cancellation: true}}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi}}
  - {send: p, message: rpc.call, value: {call_id: $B, route: "$R/a", body: $hi, ext: {budget: 1000}}}
  - {do: notice.unsubscribe, on: p, args: {subscription_id: 0}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}, where: {ext: {$absent: true}}}
  - advance: {ms: 400}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: $hi}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}, where: {ext: {budget: 600}}}
  - advance: {ms: 599}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: false, body: $hi}}
  - {expect: p, message: rpc.response, where: {call_id: $B, last: false}}
  - advance: {ms: 20}
  - {expect: p, message: rpc.response, where: {call_id: $B, sequence: 0, code: RPC_TIMEOUT}}
  - {expect: w, message: rpc.lifecycle, where: {signal: {call_id: $x, reason: broker_deadline}}}
  - advance: {ms: {$sum: [$bound.rpc_cancel_grace_ms, -20]}}
  - {do: notice.unsubscribe, on: w, args: {subscription_id: 0}}
  - advance: {ms: 250}
  - {closed: w, reason: cancel_grace_exceeded}
  - settle: all
  - count: {peer: p, dir: down, message: rpc.response, is: 3}
