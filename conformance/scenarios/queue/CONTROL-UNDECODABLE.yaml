# yaml-language-server: $schema=../schema.json
id: CONTROL-UNDECODABLE
title: a job that does not decode keeps its place, and is a dead letter after an hour of that
proves: [Q-90]
subject: broker
transports: [tcp]
time: virtual
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings]}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: [{body: a, group: g}, {body: b, group: g}]}, save: {a: first_id}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: a}]}, save: {m: deliveries.0}}
  - do: queue.settle
    on: p
    args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: retry, reason: "field x", undecodable: true}]}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: []}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: delayed, attempts: 1}}}
  - restart_broker: b1
  - advance: {s: 3601}
  - {peer: p2, capabilities: [lifecycle, job_control, job_endings]}
  - {do: queue.take, on: p2, args: $take, ok: {deliveries: [{body: a, attempt: 2}]}, save: {m: deliveries.0}}
  - do: queue.settle
    on: p2
    args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: retry, reason: "field x", undecodable: true}]}
  - {do: queue.get, on: p2, args: {route: $R, message_id: $a}, ok: {record: {state: dead, last_error: field x}}}
  - {do: queue.take, on: p2, args: $take, ok: {deliveries: [{body: b}]}}
