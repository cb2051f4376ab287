# yaml-language-server: $schema=../schema.json
id: FLOW-RESTART
title: a restart keeps a job's clock and untaken signals, and no request of the earlier generation changes the next
subject: broker
transports: [tcp]
time: virtual
proves: [Q-245, Q-246, Q-247, Q-248, Q-249, Q-250, Q-252]
refuses: [Q-245, Q-246, Q-249]
codes: [QUEUE_BAD_REQUEST, QUEUE_INFLIGHT_EXPIRED, QUEUE_MESSAGE_NOT_FOUND]
vars:
  R: "queue://$REALM/a/plans"
  C: "queue://$REALM/a/mails"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
  february: 1896134400000
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows, flow_scope, job_states, job_history, flow_journal]}
  - {do: queue.enqueue, on: p, args: {route: $R, body: January}, save: {a: message_id}}
  - {do: queue.take, on: p, args: $take, save: {m: deliveries.0}}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, scope_token: $m.token}, ok: {generation: 1}}
  - {do: queue.await_step, on: p, args: {route: $R, message_id: $a, token: $m.token, name: due, timeout: 1, until: $february}, err: QUEUE_BAD_REQUEST}
  - {do: queue.await_step, on: p, args: {route: $R, message_id: $a, token: $m.token, name: due, until: $february}, ok: {state: suspended}}
  - {do: queue.reschedule, on: p, args: {route: $R, message_id: $a, end_wait: true, advance_clock: true}}
  - advance: {ms: 100}
  - {do: queue.take, on: p, args: $take, save: {m: deliveries.0}}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, name: charge, scope_token: $m.token, stopping: true}, ok: {hand_over: true}}
  - {do: queue.set_step, on: p, args: {route: $R, message_id: $a, name: charge, value: paid, generation: 1}}
  - {do: queue.signal, on: p, args: {route: $R, message_id: $a, name: stop, value: now}}
  - {do: queue.signal, on: p, args: {route: $R, message_id: $a, name: approval, value: ann, exact: true}}
  # A child must have ended.
  - {do: queue.enqueue, on: p, args: {route: $C, body: bill, parent: {route: $R, id: $a, step: mail}}, save: {c: message_id}}
  - {do: queue.restart, on: p, args: {route: $R, message_id: $a, token: $m.token, body: February, generation: 1}, err: QUEUE_BAD_REQUEST}
  - {do: queue.take, on: p, args: {selector: $C, reservation: 60, batch: 9, wait: 0, settles: true}, save: {k: deliveries.0}}
  - {do: queue.settle, on: p, args: {route: $C, settlements: [{message_id: $c, token: $k.token, sent_at: $k.sent_at, outcome: complete, result: sent}]}}
  - {do: queue.await_step, on: p, args: {route: $R, message_id: $a, token: $m.token, name: mail}, ok: {state: done}}
  - {do: queue.step_results, on: p, args: {route: $R, message_id: $a, name: mail}, ok: {steps: [{name: mail, jobs: 1}], jobs: [{id: $c, result: sent}]}}
  - {do: queue.restart, on: p, args: {route: $R, message_id: $a, token: 1, body: February}, err: QUEUE_INFLIGHT_EXPIRED}
  - {do: queue.restart, on: p, args: {route: $R, message_id: $a, token: $m.token, body: February, generation: 1}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{message_id: $a, body: February, attempt: 1}]}, save: {n: deliveries.0}}
  # Late requests of January change nothing.
  - {do: queue.restart, on: p, args: {route: $R, message_id: $a, token: $m.token, body: February, generation: 1}}
  - {do: queue.set_step, on: p, args: {route: $R, message_id: $a, name: charge, value: paid, generation: 1}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, scope_token: $m.token}, err: QUEUE_INFLIGHT_EXPIRED}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: running, restarts: 1}}}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, scope_token: $n.token}, ok: {generation: 2, steps: [{name: stop, value: now}, {name: approval, value: ann}]}}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, name: charge, scope_token: $n.token}, ok: {steps: [], clock: 1896134400100}}
