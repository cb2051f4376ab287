# yaml-language-server: $schema=../schema.json
id: STEER-RUN-NOW
title: a waiting job gets another time or priority or becomes a dead letter, and RETRY_NOW ends only backoffs
subject: broker
transports: [tcp]
time: virtual
proves: [Q-103, Q-104]
refuses: [Q-103, Q-104]
codes: [QUEUE_BAD_REQUEST, QUEUE_MESSAGE_NOT_FOUND, QUEUE_MESSAGE_NOT_WAITING]
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering]}
  - do: queue.enqueue_batch
    on: p
    args: {route: $R, entries: [{body: a, group: g, delay: 600}, {body: b, group: h}, {body: c, delay: 600, expires_after: 900}]}
    save: {a: first_id}
  - set: {b: {$sum: [$a, 1]}, c: {$sum: [$a, 2]}}
  - {do: queue.reschedule, on: p, args: {route: $R, message_id: $b, delay: 2000}}
  - {do: queue.reschedule, on: p, args: {route: $R, message_id: $a, delay: 1, run_at: 1}, err: QUEUE_BAD_REQUEST}
  - {do: queue.reschedule, on: p, args: {route: $R, message_id: $c, delay: 901000}, err: QUEUE_BAD_REQUEST}
  - {do: queue.reschedule, on: p, args: {route: $R, message_id: {$sum: [$a, 9]}}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: []}}
  - {do: queue.reschedule, on: p, args: {route: $R, message_id: $a}}
  - advance: {ms: 2050}
  - {do: queue.set_priority, on: p, args: {route: $R, message_id: $b, priority: 5}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: b, priority: 5}, {body: a}]}, save: {m: deliveries.0, n: deliveries.1}}
  - {do: queue.reschedule, on: p, args: {route: $R, message_id: $a}, err: QUEUE_MESSAGE_NOT_WAITING}
  - {do: queue.set_priority, on: p, args: {route: $R, message_id: $a, priority: 1}, err: QUEUE_MESSAGE_NOT_WAITING}
  - {do: queue.dead_letter, on: p, args: {route: $R, message_id: $a}, err: QUEUE_MESSAGE_NOT_WAITING}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $m.message_id, token: $m.token, sent_at: $m.sent_at, outcome: retry, delay: 600000}]}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $n.message_id, token: $n.token, sent_at: $n.sent_at, outcome: snooze, delay: 600000}]}}
  - {do: queue.retry_now, on: p, args: {route: $R, group: h}, ok: {count: 1}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: b, attempt: 2}]}}
  # The job that was sent with a delay keeps it, and so does one that was rescheduled.
  - {do: queue.enqueue, on: p, args: {route: $R, body: d}, save: {d: message_id}}
  - {do: queue.reschedule, on: p, args: {route: $R, message_id: $d, delay: 600000}}
  - {do: queue.retry_now, on: p, args: {route: $R}, ok: {count: 1}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: a, attempt: 1}]}}
  - {do: queue.dead_letter, on: p, args: {route: $R, message_id: $c, reason: obsolete}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $c}, ok: {record: {state: dead, last_error: obsolete}}}
