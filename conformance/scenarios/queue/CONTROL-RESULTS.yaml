# yaml-language-server: $schema=../schema.json
id: CONTROL-RESULTS
title: a result is kept by default, and reading one that is gone fails
proves: [Q-70, Q-222, Q-223, Q-224]
refuses: [Q-224]
codes: [QUEUE_RESULT_DROPPED]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {limits: {session_idle_ms: 3600000, queue_records_max: 1}}}
vars:
  R: "queue://$REALM/a/q"
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: [{body: a}, {body: b}, {body: c}]}}
  - do: queue.take
    on: p
    args: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
    ok: {deliveries: [{body: a}, {body: b}, {body: c}]}
    save: {a: deliveries.0, b: deliveries.1, c: deliveries.2}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: complete, result: first}]}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a.message_id}, ok: {record: {state: completed, result: first}}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $b.message_id, token: $b.token, sent_at: $b.sent_at, outcome: complete, result: second}]}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $c.message_id, token: $c.token, sent_at: $c.sent_at, outcome: complete}]}}
  - advance: {s: 1}
  - restart_broker: b1
  - {peer: p2, capabilities: [lifecycle, job_control]}
  - {do: queue.get, on: p2, args: {route: $R, message_id: $a.message_id}, err: QUEUE_RESULT_DROPPED}
  - {do: queue.wait, on: p2, args: {route: $R, message_id: $a.message_id, wait: 2000}, err: QUEUE_RESULT_DROPPED}
  - {do: queue.wait, on: p2, args: {route: $R, message_id: $b.message_id, wait: 2000}, ok: {record: {state: completed, result: second}}}
  - {do: queue.get, on: p2, args: {route: $R, message_id: $c.message_id}, ok: {record: {state: unknown}}}
