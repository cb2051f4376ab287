# yaml-language-server: $schema=../schema.json
id: JOBS-SDK-LAST-ATTEMPT-LEAVING
title: a last attempt that awaits its KEEP runs through a drain and a GOAWAY, and is released by a close
proves: [Q-56, Q-35, Q-38]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
budget_ms: 60000
needs: [queue, workers]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {peer: p, negotiate: false}
  - {do: queue.enqueue, on: p, args: {route: $R, body: x, max_attempts: 1}, save: {a: message_id}}
  - hold: {link: c1, dir: down, message: queue.keep, as: closing}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - await: {link: c1, dir: down, message: queue.keep, at: read}
  - {do: queue.close, of: k1}
  - release: closing
  - {do: queue.wait, of: k1}
  - events: {of: k1, ev: queue.message, is: 0}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [{state: ready, attempts: 0}]}}
  - mark: second
  - hold: {link: c1, dir: down, message: queue.keep, as: leaving}
  - {do: queue.consume, on: c1, as: k2, args: {selector: $R}}
  - await: {link: c1, dir: down, message: queue.keep, at: read, since: second}
  - {start: queue.drain, of: k2, call: draining}
  - pending: draining
  - {inject: c1, dir: down, message: session.goaway, value: {grace_ms: 10000, code: 9202, reason: replaced}}
  - events: {of: k2, ev: queue.message, is: 0}
  - release: leaving
  - event: {of: k2, ev: queue.message, where: {message: $a, attempt: 1}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 500}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - {do: queue.finish, of: k2, args: {message: $a}}
  - join: draining
  - events: {of: k2, ev: queue.cancelled, is: 0}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: []}}
