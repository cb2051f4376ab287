# yaml-language-server: $schema=../schema.json
id: BASIC-WORKER-SUCCESS
title: a worker runs its handler for each message, and completes those that succeed
proves: [Q-32, Q-34]
subject: client
time: real
first_level: worker
needs: [queue]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - peer: p
  - {do: queue.enqueue, on: p, args: {route: $R, body: a}, save: {a: message_id}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - event: {of: k1, ev: queue.message, where: {message: $a, route: $R, bytes: "61", attempt: 1}}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: b}, save: {b: message_id}}
  - event: {of: k1, ev: queue.message, where: {message: $b, bytes: "62"}}
  - {do: queue.finish, of: k1, args: {message: $b}}
  - {do: queue.drain, of: k1}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: []}}
