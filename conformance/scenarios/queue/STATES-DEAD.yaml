# yaml-language-server: $schema=../schema.json
id: STATES-DEAD
title: a writer retries and drops one dead letter, and only a session with job_states is told why a job waits
subject: broker
transports: [tcp]
time: virtual
proves: [Q-182, Q-185, Q-186]
refuses: [Q-182, Q-185, Q-186]
codes: [QUEUE_UNAUTHORIZED, QUEUE_MESSAGE_NOT_DEAD, QUEUE_RETRY_BLOCKED]
auth: [token]
auth_reason: it is about tokens
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - each:
      in: [{name: other, has: ["$R#consume", "$R#send", "$R#read"]}, {name: p, has: ["$R#write"]}]
      var: who
      steps:
        - {mint: jwt, permissions: $who.has}
        - {peer: $who.name, token: $jwt, capabilities: [lifecycle, job_control, job_endings, job_steering, job_states]}
  - {mint: all, permissions: ["$R#*"]}
  - {peer: old, token: $all, capabilities: [lifecycle, job_control, job_endings, job_steering, flows]}
  - {do: queue.configure, on: old, args: {route: $R, hold_on_dead: true}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: pay, group: g, unique: u}, save: {pay: message_id}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: ship, group: g}, save: {ship: message_id}}
  - {do: queue.retry_dead_letter, on: p, args: {route: $R, message_id: $pay}, err: QUEUE_MESSAGE_NOT_DEAD}
  - {do: queue.drop_dead_letter, on: p, args: {route: $R, message_id: $pay}, err: QUEUE_MESSAGE_NOT_DEAD}
  - {do: queue.dead_letter, on: p, args: {route: $R, message_id: $pay}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $ship}, ok: {record: {waits: [{cause: dead_letter, held_by: $pay}]}}}
  - {do: queue.get, on: old, args: {route: $R, message_id: $ship}, ok: {record: {state: blocked, waits: {$absent: true}}}}
  - {do: queue.wait, on: old, args: {route: $R, message_id: $ship, wait: 0}, ok: {record: {waits: {$absent: true}}}}
  - {do: queue.retry_dead_letter, on: other, args: {route: $R, message_id: $pay}, err: QUEUE_UNAUTHORIZED}
  - {do: queue.drop_dead_letter, on: other, args: {route: $R, message_id: $pay}, err: QUEUE_UNAUTHORIZED}
  - {do: queue.retry_dead_letter, on: p, args: {route: $R, message_id: $pay}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $ship}, ok: {record: {waits: [{cause: group, held_by: $pay}]}}}
  - {do: queue.dead_letter, on: p, args: {route: $R, message_id: $pay}}
  # A job of another group has the key, so its completion leaves the dead letter's group held.
  - {do: queue.enqueue, on: p, args: {route: $R, body: again, group: h, unique: u}}
  - {do: queue.retry_dead_letter, on: p, args: {route: $R, message_id: $pay}, err: QUEUE_RETRY_BLOCKED}
  - {do: queue.take, on: other, args: $take, ok: {deliveries: [{body: again}]}, save: {m: deliveries.0}}
  - {do: queue.settle, on: other, args: {route: $R, settlements: [{message_id: $m.message_id, token: $m.token, sent_at: $m.sent_at, outcome: complete}]}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $pay}, ok: {record: {state: dead, superseded: true}}}
  - {do: queue.get, on: old, args: {route: $R, message_id: $pay}, ok: {record: {state: dead, superseded: {$absent: true}}}}
  - {do: queue.get_unique, on: p, args: {route: $R, unique: u}, ok: {record: {state: unknown}}}
  - {do: queue.retry_dead_letter, on: p, args: {route: $R, message_id: $pay}, err: QUEUE_RETRY_BLOCKED}
  - {do: queue.take, on: other, args: $take, ok: {deliveries: []}}
  - {do: queue.drop_dead_letter, on: p, args: {route: $R, message_id: $pay}}
  - {do: queue.drop_dead_letter, on: p, args: {route: $R, message_id: $pay}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.take, on: other, args: $take, ok: {deliveries: [{body: ship}]}}
