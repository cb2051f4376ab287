# yaml-language-server: $schema=../schema.json
id: CONTROL-WAIT
title: a wait ends with its job, at its time, by CANCEL or with its session
proves: [Q-72, Q-78]
refuses: [Q-72]
codes: [QUEUE_FULL, REQUEST_CANCELLED]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {limits: {queue_job_waits_per_session_max: 2}}}
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {peer: p2, capabilities: [lifecycle, job_control]}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: [{body: a}, {body: b}]}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: a}, {body: b}]}, save: {a: deliveries.0, b: deliveries.1}}
  - set: {for_a: {route: $R, message_id: $a.message_id, wait: 2000}, for_b: {route: $R, message_id: $b.message_id, wait: 2000}}
  - {start: queue.wait, on: p2, call: short, args: $for_a}
  - {send: p2, message: queue.wait, label: 900, value: $for_b}
  - {do: queue.wait, on: p2, args: $for_b, err: {code: QUEUE_FULL, text: {$contains: queue_job_waits_per_session_max}}}
  - {send: p2, message: session.cancel, value: {correlation_id: 900}}
  - {expect: p2, message: queue.wait, label: 900, where: {code: REQUEST_CANCELLED}}
  - advance: {ms: 1999}
  - pending: short
  - advance: {ms: 51}
  - {join: short, ok: {record: {state: running}}}
  # A parked request gets the result although no record is kept, and another's end does not disturb it.
  - peer: gone
  - {send: gone, message: queue.wait, label: 901, value: $for_a}
  - {start: queue.wait, on: p2, call: completed, args: $for_a}
  - {start: queue.wait, on: p2, call: dead, args: $for_b}
  - settle: all
  - disconnect: gone
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: complete, result: done}]}}
  - {join: completed, ok: {record: {id: $a.message_id, state: completed, result: done}}}
  - pending: dead
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $b.message_id, token: $b.token, sent_at: $b.sent_at, outcome: reject, reason: hopeless}]}}
  - {join: dead, ok: {record: {state: dead, last_error: hopeless}}}
  - {do: queue.wait, on: p2, args: $for_a, ok: {record: {state: completed, result: done, result_dropped: false}}}
  - {do: queue.wait, on: p2, args: {route: "${R}2", message_id: $a.message_id, wait: 2000}, ok: {record: {state: unknown}}}
  - {do: queue.wait, on: p2, args: $for_b, ok: {record: {state: dead}}}
