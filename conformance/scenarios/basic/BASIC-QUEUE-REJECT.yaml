# yaml-language-server: $schema=../schema.json
id: BASIC-QUEUE-REJECT
title: a rejected message becomes a dead letter with its reason
proves: [Q-36]
subject: client
time: real
first_level: queue
needs: [queue]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - peer: p
  - {do: queue.enqueue, on: p, args: {route: $R, body: a}, save: {a: message_id}}
  - {do: queue.receive, on: c1, args: {selector: $R, reservation_ms: 600000}, ok: {items: [{message: $a}]}}
  - {do: queue.reject, args: {message: $a, reason: hopeless}}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [{id: $a, state: dead, last_error: hopeless}]}}
