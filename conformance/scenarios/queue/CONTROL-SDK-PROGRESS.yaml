# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-PROGRESS
title: a handler that reports progress outlasts a lost connection
proves: [Q-75]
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
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0a"}, save: {a: message}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - advance: {ms: 1050}
  - await: {link: c1, dir: down, message: queue.keep, form: reply}
  - drop: {link: c1, dir: up, message: queue.progress}
  - {start: queue.progress, call: reporting, args: {message: $a, text: in flight}}
  - await: {link: c1, dir: up, message: queue.progress, at: read}
  - settle: all
  - reset: c1
  - {join: reporting}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - {do: queue.progress, args: {message: $a, text: without a session}}
  - settle: all
  - advance: {ms: 250}
  - await: {link: c1, dir: down, message: queue.keep, form: reply, n: 2}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - {do: queue.drain, of: k1}
  - events: {of: k1, ev: queue.message, is: 1}
  - {do: method.call, on: c1, args: {method: queue.info, values: {route: $R}}, ok: {values: {ready: "0", delayed: "0", running: "0"}}}
