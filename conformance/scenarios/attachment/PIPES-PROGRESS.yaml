# yaml-language-server: $schema=../schema.json
id: PIPES-PROGRESS
title: blocks keep a call without a timeout alive, and a pipe is not idle while its call waits
proves: [T-32, T-34]
refuses: [T-34]
codes: [RPC_TIMEOUT]
subject: broker
time: virtual
broker: {settings: {limits: {rpc_timeout_ms: 3000, attachment_idle_ms: 2200}}}
vars: {R: "rpc://$REALM/a", full: {$repeat: {text: a, times: $bound.attachment_block_bytes}}, A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}, C: {$bytes: CCCCCCCCCCCCCCCC}, ext: {budget: $bound.rpc_budget_ms_max}}
steps:
  - {peer: p, capabilities: [lifecycle, transfer]}
  - {peer: w, capabilities: [lifecycle, transfer]}
  - {do: rpc.subscribe_worker, on: w, args: {pattern: $R, max_concurrent: 1, ext: {cancellation: true}, attachments: true}}
  - {do: attachment.create, on: p, args: {route: $R, pipe: true}, save: {up: id, up_key: key}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: $R, body: busy}}
  - {send: p, message: rpc.call, value: {call_id: $B, route: $R, body: x, ext: $ext, files: [{index: 0, is_body: false, id: $up, size: 0}]}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}}
  - settle: all
  - advance: {ms: 2800}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: ""}}
  - {expect: w, message: rpc.invoke, where: {ext: {budget: {$min: 60000}}}, save: {x: call_id}}
  - each:
      in: [{block: 0, crc: 265198962}, {block: 1, crc: 11754904}, {block: 2, crc: 288693414}]
      var: row
      steps:
        - {start: attachment.write, on: p, args: {key: $up_key, block: $row.block, crc: $row.crc, data: $full}, call: "write${row.block}"}
        - {do: attachment.read, on: w, args: {id: $up, block: $row.block}, ok: {crc: $row.crc}}
        - join: "write${row.block}"
        - advance: {ms: 2000}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: false, body: alive}}
  - {expect: p, message: rpc.response, where: {call_id: $B, body: alive}}
  - advance: {ms: 2999}
  - settle: all
  - count: {peer: p, dir: down, message: rpc.response, is: 2}
  - advance: {ms: 250}
  - {expect: p, message: rpc.response, where: {call_id: $B, code: RPC_TIMEOUT}}
