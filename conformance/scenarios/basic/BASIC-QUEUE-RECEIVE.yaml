# yaml-language-server: $schema=../schema.json
id: BASIC-QUEUE-RECEIVE
title: a received message has its body and headers, and is reserved until it is completed
proves: [Q-30]
subject: client
time: real
first_level: queue
needs: [queue]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - peer: p
  - {do: queue.receive, on: c1, args: {selector: $R}, ok: {items: []}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: {$hex: "00ff"}, headers: [{key: colour, value: grün}]}, save: {a: message_id}}
  - do: queue.receive
    on: c1
    args: {selector: $R, reservation_ms: 600000}
    ok: {items: [{message: $a, route: $R, bytes: "00ff", attempt: 1, headers: {$exact: true, colour: grün}}]}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [{id: $a, state: reserved}]}}
  - {do: queue.complete, args: {message: $a}}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: []}}
