# yaml-language-server: $schema=../schema.json
id: RPC-REFUSED
title: a call that cannot run gets one terminal frame
proves: [P-03, P-16, P-21, C-36]
refuses: [P-01, P-02, P-03, P-16, P-21, C-36, W-07]
codes: [RPC_BACKEND_ERROR, RPC_DUPLICATE_CORRELATION, RPC_INVALID_ROUTE, RPC_ROUTE_NOT_REGISTERED, RPC_TIMEOUT]
subject: broker
time: real
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}}
steps:
  - peer: p
  - peer: w
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi}}
  - {do: notice.unsubscribe, on: p, args: {subscription_id: 0}}
  - count: {peer: p, dir: down, message: rpc.response, is: 1}
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, code: RPC_ROUTE_NOT_REGISTERED}}
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/*", max_concurrent: 9, ext: {cancellation: true}}}
  - each: {in: ["$R/*", "lease://a/b/c", ""], var: bad, steps: [{send: p, message: rpc.call, value: {call_id: $A, route: "$bad", body: $hi}}, {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, code: RPC_INVALID_ROUTE}}]}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi, ext: {budget: 0}}}
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, code: RPC_TIMEOUT}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi, ext: {budget: {$sum: [$bound.rpc_budget_ms_max, 1]}}}}
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, code: RPC_BACKEND_ERROR}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi, ext: {budget: $bound.rpc_budget_ms_max}}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}, where: {ext: {budget: {$min: {$sum: [$bound.rpc_timeout_ms, 1]}, $max: $bound.rpc_budget_ms_max}}}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi}}
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, code: RPC_DUPLICATE_CORRELATION}}
  - set: {largest: {$repeat: {text: x, times: $bound.rpc_response_body_max}}}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: {$bytes: $largest}}}
  - {expect: p, message: rpc.response, where: {call_id: $A, last: true}}
  - count: {peer: p, dir: down, message: rpc.response, is: 1, where: {body: {$len: $bound.rpc_response_body_max}}}
  # The route has 12 bytes, and no worker.
  - each:
      in: [{less: -12, code: RPC_ROUTE_NOT_REGISTERED}, {less: -11, code: RPC_BACKEND_ERROR}]
      var: row
      steps:
        - set: {body: {$repeat: {text: x, times: {$sum: [$bound.rpc_request_body_max, $row.less]}}}}
        - {send: p, message: rpc.call, value: {call_id: $A, route: "rpc://nobody", body: {$bytes: $body}}}
        - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, code: $row.code}}
  - {send: p, hex: "ff012e 0010 41414141414141414141414141414141"}
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, code: RPC_BACKEND_ERROR}}
  - {send: p, hex: "ff012e 000f 414141414141414141414141414141"}
  - {closed: p, reason: bad_record}
  - count: {peer: w, dir: down, message: rpc.invoke, is: 1}
