# yaml-language-server: $schema=../schema.json
id: FLOW-JOURNAL-FORGET
title: forget_journal deletes the entries of jobs that are not running, and keeps their values and the marks of their signals
subject: broker
transports: [tcp]
time: virtual
proves: [Q-228, Q-167]
refuses: [Q-228]
codes: [QUEUE_MESSAGE_NOT_WAITING]
vars:
  R: "queue://$REALM/a/orders"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
  call: {follows: "", follows_wait: false, threaded: false, late: 0}
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows, flow_scope, flow_journal]}
  - {do: queue.enqueue, on: p, args: {route: $R, body: order}, save: {a: message_id}}
  - {do: queue.take, on: p, args: $take, save: {m: deliveries.0}}
  - {do: queue.signal, on: p, args: {route: $R, message_id: $a, name: paid, value: x}}
  - {do: queue.signal, on: p, args: {route: $R, message_id: $a, name: stop, value: y}}
  - {do: queue.await_step, on: p, args: {route: $R, message_id: $a, token: $m.token, name: paid, call: $call}, ok: {state: done}}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, name: ship, scope_token: $m.token, call: $call}}
  # A running job keeps its journal.
  - {do: queue.reschedule, on: p, args: {route: $R, message_id: $a, forget_journal: true}, err: QUEUE_MESSAGE_NOT_WAITING}
  - {do: queue.retry_now, on: p, args: {route: $R, forget_journal: true}, ok: {count: 0, forgotten: 0}}
  # A suspended job loses it, and still waits.
  - {do: queue.await_step, on: p, args: {route: $R, message_id: $a, token: $m.token, name: review, call: $call}, ok: {state: suspended}}
  - {do: queue.reschedule, on: p, args: {route: $R, message_id: $a, forget_journal: true}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: blocked, awaited_step: review}}}
  - {do: queue.signal, on: p, args: {route: $R, message_id: $a, name: review, value: z}}
  - {do: queue.take, on: p, args: $take, save: {m: deliveries.0}}
  - do: queue.steps
    on: p
    args: {route: $R, message_id: $a, scope_token: $m.token}
    ok:
      steps:
        - {name: paid, value: x, closed: true, wait_call: {$absent: true}}
        - {name: stop, value: y, closed: {$absent: true}}
        - {name: review, value: z, closed: true, wait_call: {$absent: true}}
  # A job in its backoff loses it, and becomes due.
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, name: ship, scope_token: $m.token, call: $call}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: retry, delay: 60000}]}}
  - {do: queue.retry_now, on: p, args: {route: $R, forget_journal: true}, ok: {count: 1, forgotten: 1}}
  - {do: queue.take, on: p, args: $take, save: {m: deliveries.0}}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, scope_token: $m.token}, ok: {steps: [{name: paid}, {name: stop}, {name: review}]}}
