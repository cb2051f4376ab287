# yaml-language-server: $schema=../schema.json
id: CONTROL-HELD
title: a job with a group, a unique key or a concurrency limit stays reserved when its session ends
proves: [Q-57]
refuses: [Q-57]
transports: [tcp]
subject: broker
time: virtual
vars:
  R: "queue://$REALM/a/q"
  L: "queue://$REALM/a/limited"
  all: {selector: "queue://$REALM/a/*", reservation: 10, batch: 9, wait: 0, settles: true}
steps:
  - {peer: w1, capabilities: [lifecycle, job_control]}
  - {peer: w2, capabilities: [lifecycle, job_control]}
  - {do: queue.configure, on: w1, args: {route: $L, concurrency: 1}}
  - {do: queue.enqueue_batch, on: w1, args: {route: $L, entries: [{body: l1}, {body: l2}]}}
  - {do: queue.enqueue_batch, on: w1, args: {route: $R, entries: [{body: g1, group: g}, {body: g2, group: g}, {body: u, unique: u}, {body: plain}]}}
  - {do: queue.take, on: w1, args: {selector: $R, reservation: 10, batch: 9, wait: 0, settles: true}, ok: {deliveries: [{body: g1}, {body: u}, {body: plain}]}, save: {g: deliveries.0}}
  - {do: queue.reserve, on: w1, args: {selector: $L, reservation: 10}, ok: {messages: [{body: l1}]}, save: {l: messages.0}}
  - {disconnect: w1, how: rst}
  - eventually: {steps: [{do: queue.peek, on: w2, args: {route: $R, state: ready}, ok: {messages: {$len: {$min: 1}}}}]}
  - {do: queue.take, on: w2, args: $all, ok: {deliveries: [{body: plain}]}, save: {p: deliveries.0}}
  - {do: queue.complete, on: w2, args: {route: $R, message_id: $p.message_id, token: $p.token}}
  # Only the token ends the reservation, from any session.
  - {do: queue.settle, on: w2, args: {route: $R, settlements: [{message_id: $g.message_id, token: 1, sent_at: $g.sent_at, outcome: release}]}, ok: {stale: [$g.message_id]}}
  - {do: queue.settle, on: w2, args: {route: $R, settlements: [{message_id: $g.message_id, token: $g.token, sent_at: $g.sent_at, outcome: release}]}, ok: {stale: []}}
  - {do: queue.complete, on: w2, args: {route: $L, message_id: $l.message_id, token: $l.token}}
  - advance: {ms: 9950}
  - {do: queue.take, on: w2, args: $all, ok: {deliveries: {$set: [{body: g1, attempt: 1}, {body: l2}]}}}
  - advance: {ms: 100}
  - {do: queue.take, on: w2, args: $all, ok: {deliveries: [{body: u, last_error: "the worker's session ended"}]}}
