# yaml-language-server: $schema=../schema.json
id: CONTROL-RECALL
title: the holder of a cancelled job is told at once, and the record says if it has completed all the same
proves: [Q-79, Q-80]
subject: broker
transports: [tcp]
time: virtual
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 1, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {peer: w, capabilities: [lifecycle, job_control, job_endings]}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: [{body: a, keep_finished: 60000}, {body: b}]}}
  - {do: queue.take, on: w, args: $take, save: {a: deliveries.0}}
  - {do: queue.take, on: w, args: $take, save: {b: deliveries.0}}
  - {do: queue.remove, on: p, args: {route: $R, message_id: $a.message_id, force: true}}
  - {expect: w, message: queue.recall, where: {message_ids: [$a.message_id]}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a.message_id}, ok: {record: {state: cancelled}}}
  - {do: queue.settle, on: w, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: complete, result: done}]}, ok: {stale: [$a.message_id]}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a.message_id}, ok: {record: {state: completed, result: done, last_error: completed after it was cancelled}}}
  - {do: queue.purge, on: p, args: {route: $R}, ok: {count: 1}}
  - {expect: w, message: queue.recall, where: {message_ids: [$b.message_id]}}
