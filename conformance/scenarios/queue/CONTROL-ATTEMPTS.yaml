# yaml-language-server: $schema=../schema.json
id: CONTROL-ATTEMPTS
title: a policy sets the attempts and the backoff of jobs, and how long dead letters stay
proves: [Q-69]
refuses: [Q-69]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {limits: {session_idle_ms: 3600000}}}
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - peer: old
  - {do: queue.configure, on: p, args: {route: $R, max_attempts: 2, first_backoff: 10000, keep_dead: 5000}}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: [{body: a}, {body: b, max_attempts: 7}, {body: c}]}}
  - {do: queue.take, on: p, args: {selector: $R, reservation: 60, batch: 2, wait: 0, settles: true}, ok: {deliveries: [{max_attempts: 2}, {max_attempts: 7}]}, save: {a: deliveries.0}}
  - {do: queue.take, on: old, args: $take, ok: {deliveries: [{body: c, max_attempts: {$absent: true}}]}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: retry}]}}
  - advance: {ms: 4900}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: []}}
  - advance: {ms: 5150}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: a, attempt: 2}]}, save: {a: deliveries.0}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: retry}]}}
  - advance: {ms: 4900}
  - {do: queue.info, on: p, args: {route: $R}, ok: {dead: 1, delayed: 0}}
  - advance: {ms: 200}
  - {do: queue.info, on: p, args: {route: $R}, ok: {dead: 0, running: 2}}
