# yaml-language-server: $schema=../schema.json
id: QUEUE-RESTART
title: a killed broker has every message that it took, with its order and its delay, and no reservation; ids are new
proves: [Q-17, Q-22, ST-01, ST-03]
subject: broker
transports: [tcp]
time: virtual
vars: {R: "queue://$REALM/a/q"}
steps:
  - peer: p1
  - {do: queue.enqueue, on: p1, args: {route: $R, body: late, delay: 10}, save: {late: message_id}}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: a}, save: {a: message_id}}
  - {do: queue.reserve, on: p1, args: {selector: $R, reservation: 60}, save: {token: messages.0.token}}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: b}, save: {b: message_id}}
  - stop_broker: b1
  - advance: {s: 8}
  - start_broker: b1
  - peer: p2
  - {do: queue.complete, on: p2, args: {route: $R, message_id: $a, token: $token}, err: QUEUE_MESSAGE_NOT_FOUND}
  - advance: {ms: 1999}
  - {do: queue.reserve, on: p2, args: {selector: $R, reservation: 60, batch: 5}, ok: {messages: [{message_id: $a, body: a}, {message_id: $b, body: b}]}, save: {m: messages.1}}
  - advance: {ms: 51}
  - {do: queue.reserve, on: p2, args: {selector: $R, reservation: 60}, ok: {messages: [{body: late}]}}
  # The newest message goes, so that its id cannot be found among those that are left.
  - {do: queue.complete, on: p2, args: {route: $R, message_id: $b, token: $m.token}}
  - restart_broker: b1
  - peer: p3
  - {do: queue.enqueue, on: p3, args: {route: $R, body: c}, ok: {message_id: {$not: {$oneof: [$late, $a, $b]}}}}
  - {do: queue.reserve, on: p3, args: {selector: $R, reservation: 60, batch: 5}, ok: {messages: {$set: [{body: late}, {body: a}, {body: c}]}}}
