# yaml-language-server: $schema=../schema.json
id: PIPES-WORKERS
title: a call goes only to a worker that takes its payloads, and other calls pass it while it waits
proves: [T-30, T-31]
refuses: [T-30, T-31]
codes: [RPC_ROUTE_NOT_REGISTERED, RPC_BACKEND_ERROR]
subject: broker
time: real
vars: {R: "rpc://$REALM/a", A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}, C: {$bytes: CCCCCCCCCCCCCCCC}, ext: {budget: $bound.rpc_budget_ms_max}}
steps:
  - {peer: p, capabilities: [lifecycle, transfer]}
  - peer: old
  - {peer: w, capabilities: [lifecycle, transfer]}
  - {peer: asks, capabilities: [lifecycle, transfer]}
  - {do: attachment.create, on: p, args: {route: $R, pipe: false}, save: {a: id, key: key}}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 1755800200, data: attached}}
  - {do: attachment.create, on: p, args: {route: $R, pipe: false}, save: {b: id, key: key}}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 1500195262, data: large}}
  - set: {body: {index: 0, is_body: true, id: $b, size: 5}, attached: {index: 0, is_body: false, id: $a, size: 8}}
  - {do: rpc.subscribe_worker, on: old, args: {pattern: $R, max_concurrent: 9, ext: {cancellation: true}, attachments: true}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: $R, body: "", ext: $ext, files: [$body]}}
  - {expect: p, message: rpc.response, where: {call_id: $A, code: RPC_ROUTE_NOT_REGISTERED}}
  - {do: rpc.subscribe_worker, on: w, args: {pattern: $R, max_concurrent: 9}}
  # The worker's first call is the second one sent, because it has not asked for attachments.
  - {send: p, message: rpc.call, value: {call_id: $B, route: $R, body: x, ext: $ext, files: [$attached]}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: $R, body: "", ext: $ext, files: [$body]}}
  - {expect: w, message: rpc.invoke, where: {call_id: $A, ext: {budget: {$min: 60000}}, files: [$body]}, next: true}
  - {expect: p, message: rpc.response, where: {call_id: $B, code: RPC_ROUTE_NOT_REGISTERED}}
  - {send: w, message: rpc.response, value: {call_id: $A, sequence: 0, last: true, body: done}}
  - {expect: p, message: rpc.response, where: {call_id: $A, body: done}}
  - {do: rpc.unsubscribe_worker, on: w, args: {pattern: $R}}

  - {do: rpc.subscribe_worker, on: asks, args: {pattern: $R, max_concurrent: 1, ext: {cancellation: true}, attachments: true}}
  - each:
      in: [[$body], [$attached, $attached], [{index: 0, is_body: false, id: $a, size: 1}], [{index: 0, is_body: false, id: $C, size: 0}]]
      var: files
      steps:
        - {send: p, message: rpc.call, value: {call_id: $A, route: $R, body: x, ext: $ext, files: $files}}
        - {expect: p, message: rpc.response, where: {call_id: $A, code: RPC_BACKEND_ERROR}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: $R, body: first, ext: $ext, files: [$attached]}}
  - {send: p, message: rpc.call, value: {call_id: $B, route: $R, body: second, ext: $ext, files: [$attached]}}
  - {send: p, message: rpc.call, value: {call_id: $C, route: $R, body: plain}}
  - {expect: old, message: rpc.invoke, where: {body: plain, files: {$absent: true}}, next: true}
  - {expect: asks, message: rpc.invoke, where: {body: first, files: [$attached]}, save: {x: call_id}}
  - {send: asks, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: ""}}
  - {expect: asks, message: rpc.invoke, where: {body: second, files: [$attached]}}
