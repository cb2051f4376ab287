# yaml-language-server: $schema=../schema.json
id: CONTROL-PRIORITY
title: a higher priority is delivered first, also after a retry and a restart
proves: [Q-64]
refuses: [Q-64]
codes: [QUEUE_BAD_REQUEST]
subject: broker
transports: [tcp]
time: virtual
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: queue.enqueue, on: p, args: {route: $R, body: no, priority: 101}, err: QUEUE_BAD_REQUEST}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: [{body: a, priority: -100}, {body: b}, {body: c, priority: 5}]}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: d, priority: 5}}
  - {do: commit.apply, on: p, args: {wait: 0, parts: [{$variant: send, route: $R, body: e, priority: 100}]}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: e}, {body: c}, {body: d}, {body: b}, {body: a}]}, save: {c: deliveries.1}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $c.message_id, token: $c.token, sent_at: $c.sent_at, outcome: retry, delay: 100}]}}
  - advance: {ms: 150}
  - restart_broker: b1
  - {peer: p2, capabilities: [lifecycle, job_control]}
  - {do: queue.take, on: p2, args: $take, ok: {deliveries: [{body: e}, {body: d}, {body: c}, {body: b}, {body: a}]}}
