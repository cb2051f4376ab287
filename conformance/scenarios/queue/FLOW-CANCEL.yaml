# yaml-language-server: $schema=../schema.json
id: FLOW-CANCEL
title: a graceful cancel ends a child's step and then its parent's wait, and both end as cancelled after their clean-up
subject: broker
transports: [tcp]
time: virtual
proves: [Q-241, Q-242, Q-243, Q-244, Q-261]
refuses: [Q-241, Q-242, Q-243, Q-261]
codes: [QUEUE_BAD_REQUEST, QUEUE_FULL, QUEUE_JOB_CANCELLED]
vars:
  R: "queue://$REALM/a/orders"
  C: "queue://$REALM/a/parcels"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
  stop: {error_type: FlowCancelled, reason: cancelled, timed_out: false, still_running: false, abandoned: false, ran_for: 0}
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows, flow_scope, job_states, job_history, flow_journal]}
  # A job that has not begun its flow is cancelled at once.
  - {do: queue.enqueue, on: p, args: {route: $R, body: new, keep_finished: 60000}, save: {n: message_id}}
  - {do: queue.remove, on: p, args: {route: $R, message_id: $n, force: true, free_slot: false, graceful: true}, err: QUEUE_BAD_REQUEST}
  - {do: queue.remove, on: p, args: {route: $R, message_id: $n, graceful: true}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $n}, ok: {record: {state: cancelled}}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: order, keep_finished: 60000}, save: {a: message_id}}
  - {do: queue.take, on: p, args: $take, save: {m: deliveries.0}}
  - {do: queue.fail_step, on: p, args: {route: $R, message_id: $a, token: $m.token, name: x, failure: $stop, cancelled: true}, err: QUEUE_BAD_REQUEST}
  - {do: queue.enqueue, on: p, args: {route: $C, body: box, parent: {route: $R, id: $a, step: pack}}, save: {c: message_id}}
  - {do: queue.take, on: p, args: {selector: $C, reservation: 60, batch: 9, wait: 0, settles: true}, save: {k: deliveries.0}}
  - {do: queue.set_step, on: p, args: {route: $C, message_id: $c, name: open, value: box}}
  # The parent begins nothing while its child cleans up.
  - {do: queue.remove, on: p, args: {route: $R, message_id: $a, graceful: true}}
  - {do: queue.remove, on: p, args: {route: $R, message_id: $a, graceful: true}}
  - advance: {ms: 100}
  - {do: queue.get, on: p, args: {route: $C, message_id: $c}, ok: {record: {state: running, cancel_requested: true}}}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, name: mail, scope_token: $m.token}, err: QUEUE_FULL}
  - {do: queue.await_step, on: p, args: {route: $R, message_id: $a, token: $m.token, name: pack}, ok: {state: suspended}}
  - {do: queue.steps, on: p, args: {route: $C, message_id: $c, name: open, scope_token: $k.token}, ok: {steps: [{value: box}]}}
  - {do: queue.steps, on: p, args: {route: $C, message_id: $c, name: save, scope_token: $k.token, shield: true}, ok: {steps: []}}
  - {do: queue.await_step, on: p, args: {route: $C, message_id: $c, token: $k.token, name: grace, timeout: 0, shield: true}, ok: {state: timed_out}}
  - {do: queue.steps, on: p, args: {route: $C, message_id: $c, name: fill, scope_token: $k.token}, err: QUEUE_JOB_CANCELLED}
  - {do: queue.fail_step, on: p, args: {route: $C, message_id: $c, token: $k.token, name: fill, failure: $stop, cancelled: true}, ok: {stored: true}}
  - {do: queue.steps, on: p, args: {route: $C, message_id: $c, name: close, scope_token: $k.token}, ok: {steps: []}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: []}}
  - {do: queue.settle, on: p, args: {route: $C, settlements: [{message_id: $c, token: $k.token, sent_at: $k.sent_at, outcome: complete}]}}
  - advance: {ms: 100}
  # The broker marks a wait itself.
  - {do: queue.take, on: p, args: $take, save: {m: deliveries.0}}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, scope_token: $m.token}, ok: {steps: [{name: pack, failed: 1, cancelled: true}]}}
  - {do: queue.await_step, on: p, args: {route: $R, message_id: $a, token: $m.token, name: pack}, err: QUEUE_JOB_CANCELLED}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: complete, result: x}]}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: cancelled, result: ""}}}
