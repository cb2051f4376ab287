# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-CANCELLED
title: the handler of a cancelled job is cancelled, and its outcome lets the group go on
proves: [Q-75]
codes: [QUEUE_MESSAGE_NOT_FOUND]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue, methods]
small_bodies: "it tests results and options, whatever the body"
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - drop: {link: c1, dir: down, message: queue.recall, times: 0} # so the handler learns of it from its KEEP
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: a, group: g}}, save: {a: values}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: b, group: g}}, save: {b: values}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, concurrency: 2, reservation_ms: 3000}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - {start: method.call, on: c1, call: waiting, args: {method: queue.wait, values: {route: $R, message_id: $a, wait: "60000"}}}
  - await: {link: c1, dir: up, message: queue.wait}
  - {do: method.call, on: c1, args: {method: queue.cancel, values: {route: $R, message_id: $a, force: "true"}}}
  - {join: waiting, ok: {values: {id: $a, state: cancelled}}}
  - {do: queue.progress, args: {message: $a, text: late}, err: QUEUE_MESSAGE_NOT_FOUND}
  - events: {of: k1, ev: queue.message, is: 1}
  - advance: {ms: 1050}
  - event: {of: k1, ev: queue.cancelled, where: {message: $a}}
  - await: {link: c1, dir: down, message: queue.settle, form: reply, where: {stale: [$a]}}
  - event: {of: k1, ev: queue.message, where: {message: $b}}
  - {do: queue.finish, of: k1, args: {message: $b}}
  - {do: queue.drain, of: k1}
  - {do: method.call, on: c1, args: {method: queue.info, values: {route: $R}}, ok: {values: {ready: "0", blocked: "0", running: "0"}}}
