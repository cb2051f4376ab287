# yaml-language-server: $schema=../schema.json
id: VALUES-LARGE
title: a worker stores large values as files, and an older client never takes one for an empty value
subject: broker
transports: [tcp]
time: real
proves: [Q-213, Q-214, Q-215, Q-216]
refuses: [Q-213, Q-214, Q-215, Q-216]
codes: [ATTACHMENT_UNAUTHORIZED, ATTACHMENT_BAD_REQUEST, ATTACHMENT_NOT_FOUND, ATTACHMENT_UNSUPPORTED]
auth: [token]
auth_reason: it is about tokens
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 1, wait: 0, settles: true}
  unknown: {id: "0102030405060708090a0b0c0d0e0f10", size: 20000}
steps:
  - each:
      in: [{name: worker, has: ["$R#consume", "$R#await"]}, {name: sender, has: ["$R#send", "$R#await"]}]
      var: who
      steps:
        - {mint: jwt, permissions: $who.has}
        - {peer: $who.name, token: $jwt, capabilities: [lifecycle, transfer, job_control, job_endings, flows, flow_scope, job_history]}
  - {mint: jwt, permissions: ["$R#*"]}
  - {peer: old, token: $jwt, capabilities: [lifecycle, transfer, job_control, job_endings, flows]}
  - {do: attachment.create, on: worker, args: {route: $R, pipe: false}, err: ATTACHMENT_UNAUTHORIZED}
  - {do: attachment.create, on: sender, args: {route: $R, pipe: false, value: true}, err: ATTACHMENT_UNAUTHORIZED}
  - {do: attachment.create, on: worker, args: {route: $R, pipe: true, value: true}, err: ATTACHMENT_BAD_REQUEST}
  - {do: attachment.create, on: worker, args: {route: $R, pipe: false, value: true}, save: {id: id, key: key}}
  - {do: attachment.write, on: worker, args: {key: $key, block: 0, crc: 1097156355, data: {$repeat: {text: x, times: 20000}}}}
  - set: {file: {id: $id, size: 20000}}

  - {do: queue.enqueue, on: sender, args: {route: $R, body: order, keep_finished: 60000}, save: {a: message_id}}
  - {do: queue.take, on: worker, args: $take, save: {m: deliveries.0}}
  - {do: queue.set_step, on: worker, args: {route: $R, message_id: $a, name: draft, value: both, value_file: $file}, err: ATTACHMENT_BAD_REQUEST}
  - {do: queue.set_step, on: worker, args: {route: $R, message_id: $a, name: draft, value: "", value_file: $unknown}, err: ATTACHMENT_NOT_FOUND}
  - {do: queue.set_step, on: worker, args: {route: $R, message_id: $a, name: draft, value: "", value_file: $file}, ok: {duplicate: false, value_file: $file}}
  - {do: queue.signal, on: worker, args: {route: $R, message_id: $a, name: review, value: "", value_file: $file}}
  - {do: queue.await_step, on: worker, args: {route: $R, message_id: $a, token: $m.token, name: review}, ok: {state: done, value: "", value_file: $file}}
  - {do: queue.steps, on: worker, args: {route: $R, message_id: $a}, ok: {steps: [{name: draft, value_file: $file}, {name: review, value_file: $file}]}}
  - {do: queue.steps, on: old, args: {route: $R, message_id: $a}, err: ATTACHMENT_UNSUPPORTED}
  - {do: queue.set_step, on: old, args: {route: $R, message_id: $a, name: draft, value: other}, err: ATTACHMENT_UNSUPPORTED}

  # A completion whose file is unknown is a retry.
  - do: queue.settle
    on: worker
    args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: complete, result_file: $unknown}]}
  - {do: queue.get, on: sender, args: {route: $R, message_id: $a}, ok: {record: {attempts: 1, last_error: {$re: "result cannot be stored"}}}}
  - do: queue.settle
    on: worker
    args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: complete, result_file: $file}]}
  - {do: queue.get, on: sender, args: {route: $R, message_id: $a}, ok: {record: {state: completed, result_dropped: false, result_file: $file}}}
  - {do: queue.get, on: old, args: {route: $R, message_id: $a}, err: ATTACHMENT_UNSUPPORTED}
  - {do: attachment.read, on: sender, args: {id: $id, block: 0}, ok: {data: {$repeat: {text: x, times: 20000}}}}
