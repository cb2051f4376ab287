# yaml-language-server: $schema=../schema.json
id: CONTROL-PURGE
title: a purge removes jobs in every state and records, and keeps the policy
proves: [Q-63]
codes: [QUEUE_MESSAGE_NOT_FOUND]
subject: broker
transports: [tcp]
time: virtual
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: queue.configure, on: p, args: {route: $R, keep_finished: 60000}}
  - do: queue.enqueue_batch
    on: p
    args: {route: $R, entries: [{body: a}, {body: b}, {body: c, group: g}, {body: d, group: g}, {body: e, delay: 9}]}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: a}, {body: b}, {body: c}]}, save: {a: deliveries.0, b: deliveries.1, c: deliveries.2}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: complete}]}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $b.message_id, token: $b.token, sent_at: $b.sent_at, outcome: reject}]}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: f}}
  - advance: {s: 2}
  - do: queue.info
    on: p
    args: {route: $R}
    ok: {ready: 1, delayed: 1, blocked: 1, running: 1, dead: 1, groups: 1, held_group: g, held_by: $c.message_id, held_for: 2000}
  - {do: queue.purge, on: p, args: {route: $R}, ok: {count: 5}}
  - do: queue.info
    on: p
    args: {route: $R}
    ok: {ready: 0, delayed: 0, blocked: 0, running: 0, dead: 0, held_group: {$absent: true}, policy: {keep_finished: 60000}}
  - each:
      in: [$a, $b, $c]
      var: m
      steps: [{do: queue.get, on: p, args: {route: $R, message_id: $m.message_id}, ok: {record: {state: unknown}}}]
  - {do: queue.keep, on: p, args: {route: $R, message_id: $c.message_id, token: $c.token, reservation: 9}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.purge, on: p, args: {route: "${R}2"}, ok: {count: 0}}
