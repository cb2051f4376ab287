# yaml-language-server: $schema=../schema.json
id: CONTROL-GROUPS
title: the jobs of a group run one at a time and in order, while groups take turns
proves: [Q-66]
refuses: [Q-66]
subject: broker
transports: [tcp]
time: virtual
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - do: queue.enqueue_batch
    on: p
    args:
      route: $R
      entries:
        - {body: late, group: a, delay: 30}
        - {body: a1, group: a}
        - {body: a2, group: a, priority: 9}
        - {body: a3, group: a}
        - {body: b1, group: b}
        - {body: b2, group: b}
        - {body: b3, group: b}
        - {body: b4, group: b}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: a1}, {body: b1}]}, save: {a: deliveries.0, b: deliveries.1}}
  - {do: queue.peek, on: p, args: {route: $R, state: delayed}, ok: {messages: {$len: 6}}}
  # A retry keeps its place, and a dead letter leaves it.
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: retry, delay: 1000}]}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: []}}
  - advance: {ms: 1050}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: a1, attempt: 2}]}, save: {a: deliveries.0}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: reject}]}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: a2}]}, save: {a: deliveries.0}}
  # An unblocked job goes last.
  - {do: queue.enqueue, on: p, args: {route: $R, body: plain}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $b.message_id, token: $b.token, sent_at: $b.sent_at, outcome: complete}]}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: complete}]}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: plain}, {body: b2}, {body: a3}]}}
  - restart_broker: b1
  - {peer: p2, capabilities: [lifecycle, job_control]}
  - {do: queue.take, on: p2, args: $take, ok: {deliveries: {$set: [{body: plain}, {body: b2}, {body: a3}]}}}
  - {do: queue.configure, on: p2, args: {route: $R, group_concurrency: 2}}
  - advance: {ms: 50}
  - {do: queue.take, on: p2, args: $take, ok: {deliveries: [{body: b3}]}}
