# yaml-language-server: $schema=../schema.json
id: QUEUE-KEEP
title: a kept reservation belongs to its token, outlasts its session and the broker, and ends at its time
proves: [Q-08, Q-45, Q-46, Q-48]
refuses: [Q-45, Q-46]
codes: [QUEUE_INFLIGHT_EXPIRED, QUEUE_MESSAGE_NOT_FOUND]
broker: {settings: {limits: {queue_resume_ms: 5000}}}
transports: [tcp]
subject: broker
time: virtual
vars:
  R: "queue://$REALM/a/q"
  one: {selector: "queue://$REALM/a/q", reservation: 60, batch: 1, wait: 0, settles: true}
  all: {selector: "queue://$REALM/a/q", reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - peer: p1
  - peer: p2
  - {do: queue.enqueue_batch, on: p1, args: {route: $R, entries: [{body: a}, {body: b}]}}
  - {do: queue.take, on: p1, args: $all, save: {a: deliveries.0, b: deliveries.1}}
  - {do: queue.keep, on: p1, args: {route: "${R}2", message_id: $a.message_id, token: $a.token, reservation: 2}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.keep, on: p1, args: {route: $R, message_id: $a.message_id, token: 1, reservation: 2}, err: QUEUE_INFLIGHT_EXPIRED}
  - {do: queue.keep, on: p2, args: {route: $R, message_id: $a.message_id, token: $a.token, reservation: 2}, err: QUEUE_INFLIGHT_EXPIRED}
  - {do: queue.keep, on: p1, args: {route: $R, message_id: $a.message_id, token: $a.token, reservation: 2}, ok: {granted: 2000}}
  - {do: queue.keep, on: p1, args: {route: $R, message_id: $b.message_id, token: $b.token, reservation: 2}, ok: {granted: 2000}}
  - disconnect: p1
  - advance: {ms: 1999}
  - {do: queue.take, on: p2, args: $all, ok: {deliveries: []}}
  - {do: queue.keep, on: p2, args: {route: $R, message_id: $a.message_id, token: 1, reservation: 2}, err: QUEUE_INFLIGHT_EXPIRED}
  - {do: queue.keep, on: p2, args: {route: $R, message_id: $a.message_id, token: $a.token, reservation: 60}, ok: {granted: 5000}}
  - {do: queue.keep, on: p2, args: {route: $R, message_id: $b.message_id, token: $b.token, reservation: 60}, ok: {granted: 5000}}
  # However long the broker was down, it holds them for their whole duration.
  - stop_broker: b1
  - advance: {s: 60}
  - start_broker: b1
  - peer: p3
  - advance: {ms: 4999}
  - {do: queue.take, on: p3, args: $all, ok: {deliveries: []}}
  - {do: queue.settle, on: p3, args: {route: $R, settlements: [{message_id: $b.message_id, token: $b.token, sent_at: $b.sent_at, outcome: release}]}, ok: {stale: []}}
  - {do: queue.take, on: p3, args: $all, ok: {deliveries: [{body: b, attempt: 1}]}}
  - advance: {ms: 51}
  - {do: queue.keep, on: p3, args: {route: $R, message_id: $a.message_id, token: $a.token, reservation: 2}, err: QUEUE_INFLIGHT_EXPIRED}
  - {do: queue.take, on: p3, args: $all, ok: {deliveries: [{body: a}]}, save: {second: deliveries.0}}
  # The first worker's late success takes the message from the second.
  - {do: queue.settle, on: p3, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: complete}]}, ok: {stale: []}}
  - {do: queue.keep, on: p3, args: {route: $R, message_id: $second.message_id, token: $second.token, reservation: 2}, err: QUEUE_MESSAGE_NOT_FOUND}
