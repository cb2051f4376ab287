# yaml-language-server: $schema=../schema.json
id: QUEUE-SETTLE
title: each outcome has its attempt, delay and position, a backoff outlasts the broker, and the first success wins
proves: [Q-07, Q-17, Q-18, Q-47, Q-48]
refuses: [Q-47, Q-48]
codes: [QUEUE_BAD_REQUEST]
transports: [tcp]
subject: broker
time: virtual
vars:
  R: "queue://$REALM/a/q"
  one: {selector: "queue://$REALM/a/q", reservation: 60, batch: 1, wait: 0, settles: true}
  all: {selector: "queue://$REALM/a/q", reservation: 60, batch: 9, wait: 0, settles: true}
  too_long: {$repeat: {text: x, times: {$sum: [$bound.queue_reason_bytes_max, 1]}}}
steps:
  - peer: p1
  - peer: p2
  - {do: queue.enqueue_batch, on: p1, args: {route: $R, entries: [{body: a, max_attempts: 3}, {body: b}]}}
  - {do: queue.take, on: p1, args: $one, save: {a: deliveries.0}}
  # Only the holder ends a reservation, and a completion must name the same message.
  - {do: queue.settle, on: p2, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: reject}]}, ok: {stale: [$a.message_id]}}
  - {do: queue.settle, on: p1, args: {route: $R, settlements: [{message_id: $a.message_id, token: 1, sent_at: $a.sent_at, outcome: reject}]}, ok: {stale: [$a.message_id]}}
  - {do: queue.settle, on: p1, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: 1, outcome: complete}]}, ok: {stale: [$a.message_id]}}
  - {do: queue.settle, on: p1, args: {route: "${R}2", settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: complete}]}, ok: {stale: [$a.message_id]}}
  - do: queue.settle
    on: p1
    args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: retry, reason: $too_long}]}
    err: QUEUE_BAD_REQUEST
  - {do: queue.settle, on: p1, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: release}]}, ok: {stale: []}}
  - {do: queue.take, on: p1, args: $one, ok: {deliveries: [{body: a, attempt: 1}]}, save: {a: deliveries.0}}
  - {do: queue.settle, on: p1, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: retry, delay: 300, reason: first}]}, ok: {stale: []}}
  - {do: queue.settle, on: p1, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: retry, delay: 300, reason: resent}]}, ok: {stale: [$a.message_id]}}
  - advance: {ms: 299}
  - {do: queue.peek, on: p1, args: {route: $R, state: delayed}, ok: {messages: [{body: a, attempts: 1, ready_at: 1893456000300}]}}
  - advance: {ms: 51}
  # A retry goes behind ready work.
  - {do: queue.take, on: p1, args: $all, ok: {deliveries: [{body: b}, {body: a, attempt: 2, last_error: first}]}, save: {b: deliveries.0, a: deliveries.1}}
  - {do: queue.settle, on: p1, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: snooze, delay: 100}]}, ok: {stale: []}}
  - advance: {ms: 150}
  - {do: queue.take, on: p1, args: $one, ok: {deliveries: [{body: a, attempt: 2, last_error: first}]}, save: {a: deliveries.0}}
  # The backoff after two attempts is 1 to 2 s.
  - {do: queue.settle, on: p1, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: retry, reason: second}]}, ok: {stale: []}}
  - {do: queue.settle, on: p1, args: {route: $R, settlements: [{message_id: $b.message_id, token: $b.token, sent_at: $b.sent_at, outcome: reject, reason: hopeless}]}, ok: {stale: []}}
  - restart_broker: b1
  - peer: p3
  - advance: {ms: 999}
  - {do: queue.peek, on: p3, args: {route: $R}, ok: {messages: [{state: delayed, attempts: 2}, {state: dead, attempts: 1, last_error: hopeless}]}}
  - advance: {ms: 1051}
  - {do: queue.take, on: p3, args: $all, ok: {deliveries: [{body: a, attempt: 3, last_error: second}]}, save: {last: deliveries.0}}
  - {do: queue.settle, on: p3, args: {route: $R, settlements: [{message_id: $last.message_id, token: $last.token, sent_at: $last.sent_at, outcome: retry, reason: third}]}, ok: {stale: []}}
  - {do: queue.peek, on: p3, args: {route: $R}, ok: {messages: [{state: dead, attempts: 3, last_error: third}, {state: dead}]}}
  # A success counts in any state, with any token, and only once.
  - {do: queue.settle, on: p3, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: complete}]}, ok: {stale: []}}
  - {do: queue.settle, on: p3, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: complete}]}, ok: {stale: [$a.message_id]}}
  - {do: queue.peek, on: p3, args: {route: $R}, ok: {messages: [{body: b}]}}
