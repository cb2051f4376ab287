# yaml-language-server: $schema=../schema.json
id: FLOW-SDK-CONCURRENT-LIMIT
title: a wait holds back for an hour for a step that hangs, and then suspends its job with a warning
subject: client
transports: [tcp]
time: virtual
auth: [anonymous]
auth_reason: "broker scenarios send the same requests with a JWT"
budget_ms: 120000
needs: [queue, workers]
proves: [Q-157]
vars:
  R: "queue://$REALM/a/orders"
  overdue: {name: fitz.queue.step_overdue}
steps:
  - {connect: c1, args: {events: true}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - {do: queue.send, on: c1, args: {route: $R}, save: {a: message}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - {start: queue.step, call: hanging, args: {message: $a, name: mail, delay_ms: 3602000}}
  - settle: all
  - {start: queue.wait_step, call: waiting, args: {message: $a, name: approved}}
  - advance: {s: 3599, only: driver} # the broker would end a session that is silent for so long
  - count: {link: c1, dir: up, message: queue.await_step, is: 0}
  - events: {of: c1, ev: client.event, where: $overdue, is: 0}
  - advance: {s: 2}
  - {join: waiting, ok: {state: suspended}}
  - events: {of: c1, ev: client.event, where: $overdue, is: 1}
  - advance: {s: 2}
  - {join: hanging, ok: {ran: true}}
