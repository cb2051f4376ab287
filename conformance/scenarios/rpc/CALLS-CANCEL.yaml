# yaml-language-server: $schema=../schema.json
id: CALLS-CANCEL
title: a deadline is the budget, and every early end cancels the call
proves: [P-41]
refuses: [P-41]
subject: client
time: virtual
needs: [rpc]
vars: {R: "rpc://$REALM", hi: {$bytes: hi}}
steps:
  - connect: c1
  - peer: w
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/a", max_concurrent: 9, ext: {cancellation: true}}}
  - {start: rpc.call, on: c1, call: late, args: {route: $R/a, timeout_ms: 700}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}, where: {ext: {budget: 700}}}
  - advance: {ms: 699, only: driver}
  - pending: late
  - advance: {ms: 1, only: driver}
  - {join: late, err: {code: request.timeout, outcome: unknown}}
  - {expect: w, message: rpc.lifecycle, where: {signal: {call_id: $x, reason: caller_deadline}}}
  - {start: rpc.call, on: c1, call: unwanted, args: {route: $R/a, timeout_ms: {$sum: [$bound.rpc_budget_ms_max, 1000]}}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}}
  - hold: {link: c1, dir: down, message: rpc.response, as: frames}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: false, body: $hi}}
  - {do: notice.unsubscribe, on: w, args: {subscription_id: 0}}
  - cancel: unwanted
  - {join: unwanted, cancelled: true}
  - {expect: w, message: rpc.lifecycle, where: {signal: {call_id: $x, reason: requested}}}
  - release: frames
  - {do: rpc.stream, on: c1, as: s1, args: {route: $R/a}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}}
  - {do: sub.close, of: s1}
  - {expect: w, message: rpc.lifecycle, where: {signal: {call_id: $x, reason: requested}}}
  - settle: all
  - count: {link: c1, dir: up, message: rpc.cancel, is: 3}
  - {do: client.status, on: c1, ok: {state: ready, sessions: 1}}
