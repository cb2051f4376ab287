# yaml-language-server: $schema=../schema.json
id: CALLS-LOST
title: calls end with their session and are not repeated; later ones wait for the next
proves: [P-42, P-43]
refuses: [P-42, P-43]
subject: client
time: virtual
needs: [rpc]
vars: {R: "rpc://$REALM", hi: {$bytes: hi}}
steps:
  - connect: c1
  - peer: w
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/a", max_concurrent: 9, ext: {cancellation: true}}}
  - {start: rpc.call, on: c1, call: sent, args: {route: $R/a}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}}
  - reset: c1
  - {join: sent, err: {code: conn.lost, outcome: unknown}}
  - {expect: w, message: rpc.lifecycle, where: {signal: {call_id: $x, reason: caller_gone}}}
  - {start: rpc.call, on: c1, call: hasty, args: {route: $R/a, timeout_ms: 50}}
  - {start: rpc.call, on: c1, call: patient, args: {route: $R/a, timeout_ms: 5000}}
  - settle: all
  - advance: {ms: 50}
  - {join: hasty, err: {code: request.timeout, outcome: rejected}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - repeat: {times: 4, steps: [{advance: {ms: 250}}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {expect: w, message: rpc.invoke, save: {x: call_id}, where: {ext: {budget: {$min: 3900, $max: 4950}}}}
  - edit: {link: c1, dir: down, message: rpc.response, set: {sequence: 1}}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: false, body: $hi}}
  - {join: patient, err: {code: protocol.violation, outcome: unknown}}
  - count: {link: c1, dir: up, message: rpc.call, is: 2}
