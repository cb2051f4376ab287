# yaml-language-server: $schema=../schema.json
id: FLOW-OLD-HANDLER
title: a handler outside the scope hands back a job that the scope has begun, and the scope asks for an early signal
subject: broker
transports: [tcp]
time: virtual
proves: [Q-166, Q-167]
refuses: [Q-166, Q-167]
codes: [QUEUE_FULL]
vars:
  R: "queue://$REALM/a/orders"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows, flow_scope]}
  - {peer: old, capabilities: [lifecycle, job_control, job_endings, job_steering, flows]}
  - {do: queue.enqueue, on: p, args: {route: $R, body: order}, save: {a: message_id}}
  - {do: queue.take, on: p, args: $take, save: {m: deliveries.0}}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, scope_token: $m.token}, ok: {steps: []}}
  - {do: queue.set_step, on: p, args: {route: $R, message_id: $a, name: charge, value: '"paid"'}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: release}]}}
  # The old handler can neither read the step, nor undo it, nor complete the job.
  - {do: queue.take, on: old, args: $take, save: {m: deliveries.0}}
  - {do: queue.steps, on: old, args: {route: $R, message_id: $a, name: charge}, err: QUEUE_FULL}
  - {do: queue.steps, on: old, args: {route: $R, message_id: $a, name: refund}, err: QUEUE_FULL}
  - {do: queue.settle, on: old, args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: complete}]}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: delayed, attempts: 0}}}
  # A signal is listed as closed only after a handler has asked for it.
  - {do: queue.signal, on: p, args: {route: $R, message_id: $a, name: approval, value: x}}
  - advance: {ms: 5100}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{attempt: 1}]}, save: {m: deliveries.0}}
  - do: queue.steps
    on: p
    args: {route: $R, message_id: $a, scope_token: $m.token}
    ok: {steps: [{name: charge, closed: true}, {name: approval, closed: {$absent: true}}]}
  - {do: queue.await_step, on: p, args: {route: $R, message_id: $a, token: $m.token, name: approval}, ok: {state: done, value: x}}
  - do: queue.steps
    on: p
    args: {route: $R, message_id: $a, scope_token: $m.token}
    ok: {steps: [{name: charge, closed: true}, {name: approval, closed: true}]}
