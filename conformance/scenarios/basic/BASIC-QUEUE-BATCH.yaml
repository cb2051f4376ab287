# yaml-language-server: $schema=../schema.json
id: BASIC-QUEUE-BATCH
title: a receive returns at most its count, oldest first, and each message of a pattern has its own route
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
  - each: {in: [a, b, c], var: body, steps: [{do: queue.enqueue, on: p, args: {route: $R, body: $body}}]}
  - {do: queue.receive, on: c1, args: {selector: $R, count: 2, reservation_ms: 600000}, ok: {items: [{bytes: "61"}, {bytes: "62"}]}}
  - {do: queue.receive, on: c1, args: {selector: $R, count: 2, reservation_ms: 600000}, ok: {items: [{bytes: "63"}]}}
  - {do: queue.enqueue, on: p, args: {route: "${R}2", body: d}, save: {d: message_id}}
  - {do: queue.receive, on: c1, args: {selector: "queue://$REALM/a/*", reservation_ms: 600000}, ok: {items: [{message: $d, route: "${R}2"}]}}
  - {do: queue.complete, args: {message: $d}}
  - {do: queue.peek, on: p, args: {route: "${R}2"}, ok: {messages: []}}
