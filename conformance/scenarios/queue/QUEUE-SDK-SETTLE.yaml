# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-SETTLE
title: a late success completes its message, and an outcome is resent after a transient error only
proves: [Q-34, Q-37]
refuses: [Q-37]
codes: [QUEUE_FULL, QUEUE_UNAUTHORIZED]
transports: [tcp]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {peer: p1, capabilities: [lifecycle, transfer]}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0a"}, save: {a: message}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, reservation_ms: 3000}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  # The worker stalls, and another one gets its message.
  - advance: {ms: 3050, only: broker}
  - {do: queue.take, on: p1, args: {selector: $R, reservation: 60, batch: 1, wait: 0, settles: true}, ok: {deliveries: [{message_id: $a}]}}
  - answer: {link: c1, dir: up, message: queue.settle, form: refusal, value: {code: QUEUE_FULL, message: full}}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - await: {link: c1, dir: down, message: queue.settle, form: refusal}
  - advance: {ms: 300}
  - await: {link: c1, dir: down, message: queue.settle, form: reply, where: {stale: []}}
  - {do: queue.peek, on: p1, args: {route: $R}, ok: {messages: []}}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0b"}, save: {b: message}}
  - event: {of: k1, ev: queue.message, where: {message: $b}}
  - answer: {link: c1, dir: up, message: queue.settle, form: refusal, value: {code: QUEUE_UNAUTHORIZED, message: denied}}
  - {do: queue.finish, of: k1, args: {message: $b}}
  - await: {link: c1, dir: down, message: queue.settle, form: refusal, n: 2}
  - advance: {ms: 1500}
  - {do: queue.drain, of: k1}
  - count: {link: c1, dir: up, message: queue.settle, at: read, is: 3}
  # A draining consumer resends for at most the request timeout.
  - {connect: c2, args: {request_timeout_ms: 2000}}
  - {do: queue.send, on: c2, args: {route: "${R}2"}, save: {c: message}}
  - {do: queue.consume, on: c2, as: k2, args: {selector: "${R}2"}}
  - event: {of: k2, ev: queue.message, where: {message: $c}}
  - answer: {link: c2, dir: up, message: queue.settle, form: refusal, value: {code: QUEUE_FULL, message: full}, times: 0}
  - {start: queue.drain, of: k2, call: draining}
  - settle: all
  - {do: queue.finish, of: k2, args: {message: $c}}
  - await: {link: c2, dir: down, message: queue.settle, form: refusal}
  - advance: {ms: 900}
  - pending: draining
  - advance: {ms: 2200}
  - join: draining
