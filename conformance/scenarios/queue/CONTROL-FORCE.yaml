# yaml-language-server: $schema=../schema.json
id: CONTROL-FORCE
title: a running job that is cancelled holds its group until its holder has finished or is gone
proves: [Q-67]
refuses: [Q-67]
codes: [QUEUE_MESSAGE_NOT_WAITING, QUEUE_MESSAGE_NOT_FOUND]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {limits: {session_idle_ms: 3600000}}}
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: {$list: {times: 4, var: i, value: {body: "j$i", group: g}}}}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: j1}]}, save: {m: deliveries.0}}
  - {do: queue.remove, on: p, args: {route: $R, message_id: $m.message_id}, err: QUEUE_MESSAGE_NOT_WAITING}
  - {do: queue.remove, on: p, args: {route: $R, message_id: $m.message_id, force: true}}
  - {do: queue.keep, on: p, args: {route: $R, message_id: $m.message_id, token: $m.token, reservation: 9}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.extend, on: p, args: {route: $R, message_id: $m.message_id, token: $m.token, reservation: 9}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.progress, on: p, args: {route: $R, message_id: $m.message_id, token: $m.token, progress: x}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: {$len: 3}}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: []}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $m.message_id, token: $m.token, sent_at: $m.sent_at, outcome: complete}]}, ok: {stale: [$m.message_id]}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: j2}]}, save: {m: deliveries.0}}
  # The holder's commit is rejected, and ends the stub.
  - {do: queue.remove, on: p, args: {route: $R, message_id: $m.message_id, force: true}}
  - do: commit.apply
    on: p
    args: {wait: 0, parts: [{$variant: complete, route: $R, message_id: $m.message_id, sent_at: $m.sent_at, token: $m.token}]}
    ok: {verdict: {$variant: rejected, code: 4003}}
  - settle: all
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: j3}]}, save: {m: deliveries.0}}
  # The stub of a kept reservation outlasts a restart.
  - {do: queue.keep, on: p, args: {route: $R, message_id: $m.message_id, token: $m.token, reservation: 9}}
  - {do: queue.remove, on: p, args: {route: $R, message_id: $m.message_id, force: true}}
  - restart_broker: b1
  - {peer: p2, capabilities: [lifecycle, job_control]}
  - advance: {s: 8}
  - {do: queue.take, on: p2, args: $take, ok: {deliveries: []}}
  - advance: {s: 2}
  - {do: queue.take, on: p2, args: $take, ok: {deliveries: [{body: j4}]}}
