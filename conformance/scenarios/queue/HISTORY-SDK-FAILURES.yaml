# yaml-language-server: $schema=../schema.json
id: HISTORY-SDK-FAILURES
title: a program reads the failures of a handler, and a crash has a trace
subject: client
transports: [tcp]
time: virtual
auth: [anonymous]
auth_reason: "HISTORY-FAILURES sends the same requests with a JWT"
proves: [Q-203]
refuses: [Q-203]
needs: [queue, methods]
small_bodies: "it tests failures, whatever the body"
vars: {R: "queue://$REALM/a/b"}
steps:
  - {connect: c1, args: {service_name: mailer}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: a, max_attempts: "1"}}, save: {a: values}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - {do: queue.finish, of: k1, args: {message: $a, fail: broken}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: b, max_attempts: "1"}}, save: {b: values}}
  - event: {of: k1, ev: queue.message, where: {message: $b}}
  - {do: queue.finish, of: k1, args: {message: $b, crash: true}}
  - {do: queue.drain, of: k1}
  - do: method.call
    on: c1
    args: {method: queue.failures, values: {route: $R, message_id: $a}}
    ok: {values: [{attempt: "1", service: mailer, reason: {$contains: broken}, causes: ""}]}
  - {do: method.call, on: c1, args: {method: queue.failures, values: {route: $R, message_id: $b}}, ok: {values: [{trace: {$re: "."}}]}}
