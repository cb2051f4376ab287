# yaml-language-server: $schema=../schema.json
id: QUEUE-EXPIRY
title: a reservation ends at its time, and each wrong EXTEND and COMPLETE has its code
proves: [Q-08, Q-09, Q-10, Q-21]
refuses: [Q-08, Q-10, Q-21]
codes: [QUEUE_INVALID_TOKEN, QUEUE_INFLIGHT_EXPIRED, QUEUE_MESSAGE_NOT_FOUND, QUEUE_NOT_FOUND]
subject: broker
time: virtual
vars: {R: "queue://$REALM/a/q"}
steps:
  - peer: p1
  - peer: p2
  - {do: queue.enqueue, on: p1, args: {route: $R, body: a}, save: {id: message_id}}
  - {do: queue.complete, on: p1, args: {route: $R, message_id: $id, token: 0}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.reserve, on: p1, args: {selector: $R, reservation: 10}, save: {token: messages.0.token}}
  - each:
      in:
        - {on: p1, route: "${R}2", id: $id, token: $token, err: QUEUE_NOT_FOUND}
        - {on: p1, route: $R, id: {$sum: [$id, 1]}, token: $token, err: QUEUE_MESSAGE_NOT_FOUND}
        - {on: p2, route: $R, id: $id, token: $token, err: QUEUE_MESSAGE_NOT_FOUND}
        - {on: p1, route: $R, id: $id, token: 1, err: QUEUE_INVALID_TOKEN}
      var: row
      steps:
        - {do: queue.extend, on: $row.on, args: {route: $row.route, message_id: $row.id, token: $row.token, reservation: 1}, err: $row.err}
        - {do: queue.complete, on: $row.on, args: {route: $row.route, message_id: $row.id, token: $row.token}, err: $row.err}
  # The new expiry replaces the old one, also when it is earlier.
  - {do: queue.extend, on: p1, args: {route: $R, message_id: $id, token: $token, reservation: 1}}
  - advance: {ms: 999}
  - {do: queue.extend, on: p1, args: {route: $R, message_id: $id, token: $token, reservation: 2}}
  - advance: {ms: 1999}
  - {do: queue.reserve, on: p2, args: {selector: $R, reservation: 1}, ok: {messages: []}}
  - advance: {ms: 51}
  - each:
      in: [{on: p1, token: $token, err: QUEUE_INFLIGHT_EXPIRED}, {on: p1, token: 1, err: QUEUE_INFLIGHT_EXPIRED}, {on: p2, token: $token, err: QUEUE_MESSAGE_NOT_FOUND}]
      var: row
      steps:
        - {do: queue.complete, on: $row.on, args: {route: $R, message_id: $id, token: $row.token}, err: $row.err}
        - {do: queue.extend, on: $row.on, args: {route: $R, message_id: $id, token: $row.token, reservation: 1}, err: $row.err}
  - {do: queue.reserve, on: p1, args: {selector: $R, reservation: 1}, ok: {messages: [{message_id: $id, token: {$not: $token}}]}, save: {second: messages.0.token}}
  - {do: queue.complete, on: p1, args: {route: $R, message_id: $id, token: $token}, err: QUEUE_INVALID_TOKEN}
  # It also expires when nobody asks.
  - {start: queue.reserve, on: p2, args: {selector: $R, reservation: 1, wait: 5}, call: parked}
  - advance: {ms: 1050}
  - {join: parked, ok: {messages: [{message_id: $id}]}, save: {third: messages.0.token}}
  - {do: queue.complete, on: p1, args: {route: $R, message_id: $id, token: $second}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.complete, on: p2, args: {route: $R, message_id: $id, token: $third}}
  - advance: {s: 2}
  - {do: queue.reserve, on: p2, args: {selector: $R, reservation: 1}, ok: {messages: []}}
