# yaml-language-server: $schema=../schema.json
id: CONTROL-UNIQUE
title: a job whose unique key is taken is a duplicate, unless it replaces the other
proves: [Q-68]
refuses: [Q-68]
codes: [QUEUE_BAD_REQUEST]
subject: broker
transports: [tcp]
time: virtual
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - peer: old
  - {do: queue.enqueue, on: p, args: {route: $R, body: no, replace: true}, err: QUEUE_BAD_REQUEST}
  - {do: queue.enqueue, on: p, args: {route: $R, body: a, unique: u}, ok: {duplicate: {$absent: true}}, save: {a: message_id}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: no, unique: u}, ok: {message_id: $a, duplicate: true}}
  - {do: queue.enqueue, on: old, args: {route: $R, body: no, unique: u}, ok: {message_id: $a, duplicate: {$absent: true}}}
  - {do: queue.enqueue, on: p, args: {route: "${R}2", body: other, unique: u}, ok: {duplicate: {$absent: true}}}
  # Entries apply in order, and a resent batch reports the same duplicates.
  - set: {batch: {route: $R, key: k, entries: [{body: no, unique: u}, {body: b, unique: u, replace: true}, {body: no, unique: u}]}}
  - {do: queue.enqueue_batch, on: p, args: $batch, save: {first: first_id, duplicates: duplicates}}
  - set: {b: {$sum: [$first, 1]}}
  - check: {value: $duplicates, is: [{entry: 0, message_id: $a}, {entry: 2, message_id: $b}]}
  - {do: queue.enqueue_batch, on: p, args: $batch, ok: {first_id: $first, duplicate: true, duplicates: $duplicates}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{message_id: $b, body: b}]}, save: {m: deliveries.0}}
  # A successor waits for the running job, which is not retried.
  - {do: queue.enqueue, on: p, args: {route: $R, body: c, unique: u, replace: true}, save: {c: message_id}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: []}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $m.message_id, token: $m.token, sent_at: $m.sent_at, outcome: retry, delay: 100}]}}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [{id: $c, state: ready}]}}
  - restart_broker: b1
  - {peer: p2, capabilities: [lifecycle, job_control]}
  - {do: commit.apply, on: p2, args: {wait: 0, parts: [{$variant: send, route: $R, body: no, unique: u}]}, ok: {verdict: {results: [$c]}}}
  # A commit's completion frees the key for its own send, and so does a death.
  - {do: queue.take, on: p2, args: $take, ok: {deliveries: [{body: c}]}, save: {m: deliveries.0}}
  - do: commit.apply
    on: p2
    args: {wait: 0, parts: [{$variant: send, route: $R, body: d, unique: u}, {$variant: complete, route: $R, message_id: $c, sent_at: $m.sent_at}]}
  - {do: queue.take, on: p2, args: $take, ok: {deliveries: [{body: d}]}, save: {m: deliveries.0}}
  - {do: queue.settle, on: p2, args: {route: $R, settlements: [{message_id: $m.message_id, token: $m.token, sent_at: $m.sent_at, outcome: reject}]}}
  - {do: queue.enqueue, on: p2, args: {route: $R, body: e, unique: u}, ok: {duplicate: {$absent: true}}}
