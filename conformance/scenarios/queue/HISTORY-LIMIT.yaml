# yaml-language-server: $schema=../schema.json
id: HISTORY-LIMIT
title: a failure beyond the limit is not stored, and its job is settled and keeps its last error
subject: broker
transports: [tcp]
time: virtual
proves: [Q-202]
refuses: [Q-202]
broker: {settings: {limits: {queue_failure_bytes_max: 4096}}}
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 1, wait: 0, settles: true}
  large: {$repeat: {text: x, times: $bound.queue_trace_bytes_max}}
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_history]}
  - {do: queue.enqueue, on: p, args: {route: $R, body: a}, save: {a: message_id}}
  - {do: queue.take, on: p, args: $take, save: {m: deliveries.0}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: retry, delay: 0, reason: fits}]}}
  - {do: queue.take, on: p, args: $take, save: {m: deliveries.0}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: reject, reason: large, trace: $large}]}}
  - {do: queue.failures, on: p, args: {route: $R, message_id: $a}, ok: {failures: [{reason: fits}]}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: dead, last_error: large}}}
