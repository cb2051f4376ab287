# yaml-language-server: $schema=../schema.json
id: FLOW-DIVERGED
title: a job whose run has diverged is delayed for ever longer without using an attempt, until a run ends in another way
subject: broker
transports: [tcp]
time: virtual
proves: [Q-227]
refuses: [Q-227]
codes: [QUEUE_BAD_REQUEST]
vars:
  R: "queue://$REALM/a/orders"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
  renamed: {missing: charge, called: pay}
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows, flow_scope, job_states, job_history, flow_journal]}
  - {do: queue.configure, on: p, args: {route: $R, max_attempts: 1}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: order}, save: {a: message_id}}
  - {do: queue.take, on: p, args: $take, save: {m: deliveries.0}}
  - do: queue.settle
    on: p
    args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: retry, divergence: $renamed}]}
    err: QUEUE_BAD_REQUEST
  - do: queue.settle
    on: p
    args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: snooze, divergence: $renamed}]}
    ok: {stale: []}
  - do: queue.get
    on: p
    args: {route: $R, message_id: $a}
    ok: {record: {state: delayed, attempts: 0, waits: [{cause: diverged}], last_error: {$re: '"charge".*"pay".*--forget-journal$'}}}
  - {do: queue.info, on: p, args: {route: $R}, ok: {delayed: 1, dead: 0, diverged: 1, divergence: {$re: '^job [0-9]+: .*"charge".*"pay"'}}}
  - advance: {ms: 5100}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{attempt: 1}]}, save: {m: deliveries.0}}
  - do: queue.settle
    on: p
    args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: snooze, divergence: $renamed}]}
  # The second delay is twice as long.
  - advance: {ms: 5100}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: []}}
  - advance: {ms: 5100}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{attempt: 1}]}, save: {m: deliveries.0}}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, scope_token: $m.token}, ok: {extra_patience: 8000}}
  - {do: queue.await_step, on: p, args: {route: $R, message_id: $a, token: $m.token, name: approval}, ok: {state: suspended}}
  - {do: queue.info, on: p, args: {route: $R}, ok: {suspended: 1, diverged: {$absent: true}, divergence: {$absent: true}}}
