# yaml-language-server: $schema=../schema.json
id: HISTORY-KEPT
title: a finished job keeps its body and steps for those who ask, until its record expires, and a writer runs it again
subject: broker
transports: [tcp]
time: virtual
proves: [Q-205, Q-206, Q-208, Q-209, Q-210, Q-211]
refuses: [Q-205, Q-206, Q-208, Q-209, Q-210, Q-211]
codes: [QUEUE_UNAUTHORIZED, QUEUE_MESSAGE_NOT_FOUND, QUEUE_NO_HISTORY, QUEUE_MESSAGE_NOT_FINISHED]
auth: [token]
auth_reason: it is about tokens
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 1, wait: 0, settles: true}
steps:
  - each:
      in: [{name: worker, has: ["$R#consume", "$R#await"]}, {name: sender, has: ["$R#send", "$R#await"]}, {name: owner, has: ["$R#*"]}]
      var: who
      steps:
        - {mint: jwt, permissions: $who.has}
        - {peer: $who.name, token: $jwt, capabilities: [lifecycle, job_control, job_endings, job_steering, flows, flow_scope, job_states, job_history]}
  # Without the setting, a record has no history.
  - {do: queue.enqueue, on: sender, args: {route: $R, body: plain, keep_finished: 60000}, save: {plain: message_id}}
  - {do: queue.remove, on: owner, args: {route: $R, message_id: $plain}}
  - {do: queue.steps, on: worker, args: {route: $R, message_id: $plain, finished: true}, err: QUEUE_NO_HISTORY}
  - {do: queue.rerun, on: owner, args: {route: $R, message_id: $plain}, err: QUEUE_NO_HISTORY}

  - {do: queue.configure, on: owner, args: {route: $R, keep_history: true, keep_finished: 10000}}
  - {do: queue.enqueue, on: sender, args: {route: $R, body: order, unique: o17, priority: 7}, save: {a: message_id}}
  - {do: queue.rerun, on: owner, args: {route: $R, message_id: $a}, err: QUEUE_MESSAGE_NOT_FINISHED}
  - {do: queue.take, on: worker, args: $take, save: {m: deliveries.0}}
  - {do: queue.set_step, on: worker, args: {route: $R, message_id: $a, name: charge, value: ch_1}}
  - {do: queue.await_step, on: worker, args: {route: $R, message_id: $a, token: $m.token, name: approval}, ok: {state: suspended}}
  - advance: {s: 2}
  - {do: queue.set_step, on: worker, args: {route: $R, message_id: $a, name: approval, value: grace}}
  - {do: queue.take, on: worker, args: $take, save: {m: deliveries.0}}
  - {do: queue.settle, on: worker, args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: complete}]}}
  - advance: {s: 1}
  - {do: queue.get, on: sender, args: {route: $R, message_id: $a}, ok: {record: {state: completed, history_kept: true}}}
  - {do: queue.read_body, on: worker, args: {route: $R, message_id: $a, finished: true}, ok: {body: order}}
  - do: queue.steps
    on: worker
    args: {route: $R, message_id: $a, finished: true}
    ok:
      steps:
        - {name: charge, value: ch_1, created_at: $m.sent_at, done_at: {$absent: true}}
        - {name: approval, value: grace, created_at: $m.sent_at, done_at: {$sum: [$m.sent_at, 2000]}}
  - {do: queue.get_unique, on: sender, args: {route: $R, unique: o17, finished: true}, ok: {record: {id: $a}}}
  # Without the option it is gone, and a sender reads no more than before.
  - {do: queue.steps, on: worker, args: {route: $R, message_id: $a}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.read_body, on: worker, args: {route: $R, message_id: $a}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.get_unique, on: sender, args: {route: $R, unique: o17}, ok: {record: {state: unknown}}}
  - {do: queue.steps, on: sender, args: {route: $R, message_id: $a, finished: true}, err: QUEUE_UNAUTHORIZED}

  - {do: queue.rerun, on: worker, args: {route: $R, message_id: $a}, err: QUEUE_UNAUTHORIZED}
  - {do: queue.rerun, on: sender, args: {route: $R, message_id: $a}, err: QUEUE_UNAUTHORIZED}
  - {do: queue.rerun, on: owner, args: {route: $R, message_id: $a, key: ticket}, ok: {duplicate: false}, save: {b: message_id}}
  - {do: queue.take, on: worker, args: $take, ok: {deliveries: [{message_id: $b, body: order, attempt: 1, unique: o17, priority: 7}]}}
  - {do: queue.steps, on: worker, args: {route: $R, message_id: $b}, ok: {steps: []}}
  # The history goes with its record, and the idempotency key outlasts both.
  - advance: {s: 10}
  - {do: queue.steps, on: worker, args: {route: $R, message_id: $a, finished: true}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.rerun, on: owner, args: {route: $R, message_id: $a}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.rerun, on: owner, args: {route: $R, message_id: $a, key: ticket}, ok: {message_id: $b, duplicate: true}}
