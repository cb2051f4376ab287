# yaml-language-server: $schema=../schema.json
id: PIPES-CROWDED
title: calls that wait for a worker leave room for the pipes of answers
proves: [T-35]
refuses: [T-35]
codes: [RPC_BACKPRESSURE, ATTACHMENT_ABORTED]
subject: broker
time: virtual
# Room for eight pipes.
broker: {settings: {limits: {attachment_pipe_bytes_max: 31457280}}}
vars: {R: "rpc://$REALM/a", ext: {budget: $bound.rpc_budget_ms_max}}
steps:
  - {peer: p, capabilities: [lifecycle, transfer]}
  - {peer: w, capabilities: [lifecycle, transfer]}
  - {do: rpc.subscribe_worker, on: w, args: {pattern: $R, max_concurrent: 1, ext: {cancellation: true}, attachments: true}}
  - each:
      in: [a, b, c, d, e, f, g]
      var: n
      steps:
        - {do: attachment.create, on: p, args: {route: $R, pipe: true}, save: {id: id}}
        - send: p
          message: rpc.call
          value: {call_id: {$bytes: "AAAAAAAAAAAAAAA$n"}, route: $R, body: x, ext: $ext, files: [{index: 0, is_body: false, id: $id, size: 0}]}
  - {expect: p, message: rpc.response, where: {call_id: {$bytes: AAAAAAAAAAAAAAAg}, code: RPC_BACKPRESSURE}}
  - {do: attachment.read, on: w, args: {id: $id, block: 0}, err: ATTACHMENT_ABORTED}
  - {do: attachment.create, on: w, args: {route: $R, pipe: true}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: ""}}
  - {expect: w, message: rpc.invoke, where: {files: {$len: 1}}}
