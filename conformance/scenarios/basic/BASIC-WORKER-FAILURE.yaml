# yaml-language-server: $schema=../schema.json
id: BASIC-WORKER-FAILURE
title: a handler that fails or crashes fails its attempt, and the worker continues
proves: [Q-34]
refuses: [Q-34]
subject: client
time: real
first_level: worker
needs: [queue]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - peer: p
  - {do: queue.enqueue, on: p, args: {route: $R, body: a, max_attempts: 1}, save: {a: message_id}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: b, max_attempts: 1}, save: {b: message_id}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, concurrency: 1}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - {do: queue.finish, of: k1, args: {message: $a, crash: true}}
  - event: {of: k1, ev: queue.message, where: {message: $b}}
  - {do: queue.finish, of: k1, args: {message: $b, fail: out of paper}}
  - {do: queue.drain, of: k1}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [{id: $a, state: dead}, {id: $b, state: dead, last_error: {$contains: out of paper}}]}}
