# yaml-language-server: $schema=../schema.json
id: PIPES-CALLS
title: pipes carry a call and its frames, outlast a success, and are aborted with a call that fails
proves: [T-32, T-33]
refuses: [T-32, T-33]
codes: [ATTACHMENT_ABORTED, RPC_BACKEND_ERROR]
subject: broker
time: real
vars: {R: "rpc://$REALM/a", A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}, C: {$bytes: CCCCCCCCCCCCCCCC}, ext: {budget: $bound.rpc_budget_ms_max}}
steps:
  - {peer: p, capabilities: [lifecycle, transfer]}
  - peer: old
  - {peer: w, capabilities: [lifecycle, transfer]}
  - {do: rpc.subscribe_worker, on: w, args: {pattern: $R, max_concurrent: 9, ext: {cancellation: true}, attachments: true}}
  - {do: attachment.create, on: p, args: {route: $R, pipe: true}, save: {up: id, up_key: key}}
  - {do: attachment.create, on: w, args: {route: $R, pipe: true}, save: {down: id, down_key: key}}
  - send: p
    message: rpc.call
    value: {call_id: $A, route: $R, body: "", ext: $ext, attachments: true, files: [{index: 0, is_body: true, id: $up, size: 7}]}
  - {expect: w, message: rpc.invoke, where: {files: [{is_body: true, id: $up, size: 7}]}, save: {x: call_id}}
  - {start: attachment.write, on: p, args: {key: $up_key, block: 0, crc: 999788447, data: request}, call: up}
  - {do: attachment.read, on: w, args: {id: $up, block: 0}, ok: {data: request}}
  - join: up
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: x, files: [{index: 0, is_body: false, id: $down, size: 0}]}}
  - {expect: p, message: rpc.response, where: {call_id: $A, last: true, files: [{is_body: false, id: $down}]}}
  - {start: attachment.write, on: w, args: {key: $down_key, block: 0, crc: 1048251387, data: response}, call: down}
  - {do: attachment.read, on: p, args: {id: $down, block: 0}, ok: {data: response}}
  - join: down

  - {do: attachment.create, on: p, args: {route: $R, pipe: true}, save: {up: id, up_key: key}}
  - {do: attachment.create, on: w, args: {route: $R, pipe: true}, save: {down: id, down_key: key}}
  - {send: p, message: rpc.call, value: {call_id: $B, route: $R, body: x, ext: $ext, files: [{index: 0, is_body: false, id: $up, size: 0}]}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}}
  - {start: attachment.read, on: w, args: {id: $up, block: 0}, call: cancelled}
  - {send: p, message: rpc.cancel, value: {note: {$variant: give_up, call_id: $B, reason: requested}}}
  - {join: cancelled, err: ATTACHMENT_ABORTED}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: false, body: x, files: [{index: 0, is_body: false, id: $down, size: 0}]}}
  - {do: attachment.write, on: w, args: {key: $down_key, block: 0, crc: 2363233923, data: x}, err: ATTACHMENT_ABORTED}

  - each:
      in: [{caller: p, is_body: false, size: 0}, {caller: old, is_body: true, size: 1}]
      var: row
      steps:
        - {do: attachment.create, on: w, args: {route: $R, pipe: true}, save: {down: id, down_key: key}}
        - {send: $row.caller, message: rpc.call, value: {call_id: $C, route: $R, body: x}}
        - {expect: w, message: rpc.invoke, save: {x: call_id}}
        - send: w
          message: rpc.response
          value: {call_id: $x, sequence: 0, last: false, body: "", files: [{index: 0, is_body: $row.is_body, id: $down, size: $row.size}]}
        - {expect: $row.caller, message: rpc.response, where: {call_id: $C, files: {$absent: true}}, save: {code: code}}
        - check: {value: $code, is: RPC_BACKEND_ERROR}
        - {expect: w, message: rpc.lifecycle, where: {signal: {call_id: $x}}}
        - {do: attachment.write, on: w, args: {key: $down_key, block: 0, crc: 2363233923, data: x}, err: ATTACHMENT_ABORTED}
