# yaml-language-server: $schema=../schema.json
id: RPC-HEADERS
title: a worker that asks gets a call's headers, and another gets the same call without them
proves: [P-28]
refuses: [P-28]
codes: [RPC_BACKEND_ERROR]
subject: broker
time: real
vars:
  R: "rpc://$REALM"
  hi: {$bytes: hi}
  A: {$bytes: AAAAAAAAAAAAAAAA}
  B: {$bytes: BBBBBBBBBBBBBBBB}
  C: {$bytes: CCCCCCCCCCCCCCCC}
  trace: [{key: traceparent, value: "00-1"}, {key: empty, value: ""}]
  unlimited: {budget: $bound.rpc_budget_ms_max}
steps:
  - peer: p
  - {peer: w, capabilities: [lifecycle, call_headers]}
  - {peer: old, capabilities: [lifecycle]}
  - {do: rpc.subscribe_worker, on: w, args: {pattern: $R/new, max_concurrent: 1}}
  - {do: rpc.subscribe_worker, on: old, args: {pattern: $R/old, max_concurrent: 1}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: $R/new, body: $hi, ext: $unlimited, headers: $trace}}
  - {expect: w, message: rpc.invoke, where: {call_id: $A, body: $hi, ext: $unlimited, headers: $trace}}
  - {send: p, message: rpc.call, value: {call_id: $B, route: $R/old, body: $hi, ext: $unlimited, headers: $trace}}
  - {expect: old, message: rpc.invoke, next: true, where: {call_id: $B, body: $hi, ext: {$absent: true}, headers: {$absent: true}}}
  - {send: p, message: rpc.call, value: {call_id: $C, route: $R/new, body: $hi, ext: $unlimited, headers: [{key: k, value: v}, {key: k, value: w}]}}
  - {expect: p, message: rpc.response, where: {call_id: $C, sequence: 0, code: RPC_BACKEND_ERROR}}
