# yaml-language-server: $schema=../schema.json
id: CONTROL-RECORDS
title: a record follows its job, and keeps its result for keep_finished
proves: [Q-70, Q-71, Q-73]
refuses: [Q-70, Q-71, Q-73]
codes: [QUEUE_BAD_REQUEST, QUEUE_INFLIGHT_EXPIRED]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {limits: {session_idle_ms: 3600000}}}
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: queue.configure, on: p, args: {route: $R, keep_finished: 5000}}
  - do: queue.enqueue_batch
    on: p
    args: {route: $R, entries: [{body: a, group: g, unique: u, priority: 3, keep_finished: 9000}, {body: b, keep_finished: 0}, {body: c}, {body: d, group: g}]}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: a}, {body: b}, {body: c}]}, save: {a: deliveries.0, b: deliveries.1, c: deliveries.2}}
  - set: {d: {$sum: [$c.message_id, 1]}, get: {route: $R, message_id: $a.message_id}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $d}, ok: {record: {state: blocked}}}
  - {do: queue.remove, on: p, args: {route: $R, message_id: $d}}
  # Progress needs the reservation, and ends with it.
  - {do: queue.progress, on: p, args: {route: $R, message_id: $a.message_id, token: $a.token, progress: half}}
  - {do: queue.progress, on: p, args: {route: $R, message_id: $a.message_id, token: $b.token, progress: no}, err: QUEUE_INFLIGHT_EXPIRED}
  - {do: queue.get, on: p, args: $get, ok: {record: {state: running, progress: half, group: g, unique: u, priority: 3, sent_at: $a.sent_at}}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: retry, delay: 100, reason: broken}]}}
  - {do: queue.get, on: p, args: $get, ok: {record: {state: delayed, progress: "", attempts: 1, last_error: broken}}}
  - advance: {ms: 150}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: a}]}, save: {a: deliveries.0}}
  - set: {largest: {$repeat: {text: x, times: $bound.queue_result_bytes_max}}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: complete, result: "${largest}x"}]}, err: QUEUE_BAD_REQUEST}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: complete, result: $largest}]}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $b.message_id, token: $b.token, sent_at: $b.sent_at, outcome: complete, result: lost}]}}
  - {do: commit.apply, on: p, args: {wait: 0, parts: [{$variant: complete, route: $R, message_id: $c.message_id, sent_at: $c.sent_at, result: done}]}}
  - restart_broker: b1
  - {peer: p2, capabilities: [lifecycle, job_control]}
  - set: {record: {state: completed, result: $largest, attempts: 1, last_error: broken, finished_at: {$sum: [$a.sent_at, 150]}}}
  - {do: queue.get, on: p2, args: $get, ok: {record: $record}}
  - {do: queue.get, on: p2, args: {route: $R, message_id: $b.message_id}, ok: {record: {state: unknown, result: ""}}}
  - {do: queue.get, on: p2, args: {route: $R, message_id: $c.message_id}, ok: {record: {state: completed, result: done}}}
  - {do: queue.get, on: p2, args: {route: $R, message_id: $d}, ok: {record: {state: cancelled}}}
  - {do: queue.get, on: p2, args: {route: "${R}2", message_id: $d}, ok: {record: {state: unknown}}}
  - advance: {s: 6}
  - {do: queue.get, on: p2, args: {route: $R, message_id: $c.message_id}, ok: {record: {state: unknown}}}
  - {do: queue.get, on: p2, args: $get, ok: {record: {state: completed}}}
  - advance: {s: 4}
  - {do: queue.get, on: p2, args: $get, ok: {record: {state: unknown}}}
