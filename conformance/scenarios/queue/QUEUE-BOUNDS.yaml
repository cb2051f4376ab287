# yaml-language-server: $schema=../schema.json
id: QUEUE-BOUNDS
title: each bound of a queue refuses until there is room again, and an idle queue is forgotten
proves: [Q-16, Q-23, C-38]
refuses: [Q-16, Q-23]
codes: [QUEUE_FULL, QUEUE_NOT_FOUND]
subject: broker
time: virtual
broker: {settings: {limits: {queue_depth_max: 3, queue_bytes_max: 5000, queues_per_family_max: 2, queue_reservations_per_session_max: 2, queue_idle_secs: 5}}}
vars:
  R: "queue://$REALM/a"
  large: {$repeat: {text: x, times: 3000}}
  full: {code: QUEUE_FULL, text: {$not: {$contains: "failed to commit transaction:"}}}
steps:
  - peer: p1
  - repeat: {times: 3, steps: [{do: queue.enqueue, on: p1, args: {route: $R/deep, body: x}}]}
  - {do: queue.enqueue, on: p1, args: {route: $R/large, body: $large}}
  - {do: queue.reserve, on: p1, args: {selector: $R/large, reservation: 60}, save: {l: messages.0}}
  - {do: queue.reserve, on: p1, args: {selector: $R/deep, reservation: 60}, save: {d: messages.0}}
  - {do: queue.reserve, on: p1, args: {selector: $R/deep, reservation: 60}, err: $full}
  - each: {in: [{route: $R/deep, body: x}, {route: $R/large, body: $large}, {route: $R/third, body: x}], var: args, steps: [{do: queue.enqueue, on: p1, args: $args, err: $full}]}
  - {do: queue.complete, on: p1, args: {route: $R/deep, message_id: $d.message_id, token: $d.token}}
  - {do: queue.enqueue, on: p1, args: {route: $R/deep, body: x}}
  - {do: queue.complete, on: p1, args: {route: $R/large, message_id: $l.message_id, token: $l.token}}
  - {do: queue.enqueue, on: p1, args: {route: $R/large, body: $large}}
  - {do: queue.reserve, on: p1, args: {selector: $R/large, reservation: 60}, save: {l: messages.0}}
  - set: {done: {route: $R/large, message_id: $l.message_id, token: $l.token}}
  - {do: queue.complete, on: p1, args: $done}
  - advance: {ms: 4999}
  - {do: queue.complete, on: p1, args: $done, err: QUEUE_MESSAGE_NOT_FOUND}
  - advance: {ms: 51}
  - {do: queue.complete, on: p1, args: $done, err: QUEUE_NOT_FOUND}
  - {do: queue.enqueue, on: p1, args: {route: $R/third, body: x}, ok: {message_id: {$not: $l.message_id}}}
  - {do: queue.reserve, on: p1, args: {selector: $R/deep, reservation: 60, batch: 3}, ok: {messages: {$len: 2}}}
