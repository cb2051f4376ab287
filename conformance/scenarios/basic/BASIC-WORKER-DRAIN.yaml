# yaml-language-server: $schema=../schema.json
id: BASIC-WORKER-DRAIN
title: a draining worker stops taking messages, and waits for its running handler
proves: [Q-35]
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
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, concurrency: 2}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - await: {link: c1, dir: up, message: queue.take, where: {wait: {$min: 1}}}
  - {start: queue.drain, of: k1, call: draining}
  - await: {link: c1, dir: down, message: queue.take, where: {code: REQUEST_CANCELLED}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: b}, save: {b: message_id}}
  - pending: draining
  - {do: queue.finish, of: k1, args: {message: $a}}
  - join: draining
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [{id: $b, state: ready, attempts: 0}]}}
