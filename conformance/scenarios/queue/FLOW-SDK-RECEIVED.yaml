# yaml-language-server: $schema=../schema.json
id: FLOW-SDK-RECEIVED
title: a program that receives its jobs stores steps and waits for them with plain requests
subject: client
transports: [tcp]
time: virtual
auth: [anonymous]
auth_reason: "broker scenarios send the same requests with a JWT"
needs: [queue]
proves: [Q-150, Q-151]
refuses: [Q-150, Q-151]
vars:
  R: "queue://$REALM/a/orders"
steps:
  - connect: c1
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows]}
  - {do: queue.send, on: c1, args: {route: $R}, save: {a: message}}
  - routine: receive
    steps:
      - {do: queue.receive, on: c1, args: {selector: $R}, ok: {items: [{message: $a, attempt: 1}]}}
  - run: receive
  # A value that arrives while the function runs wins.
  - hold: {link: c1, dir: up, message: queue.set_step, as: slow}
  - {start: queue.step, call: stepping, args: {message: $a, name: race, bytes: "01"}}
  - await: {link: c1, dir: up, message: queue.set_step, at: read}
  - {do: queue.set_step, on: p, args: {route: $R, message_id: $a, name: race, value: a}}
  - release: slow
  - {join: stepping, ok: {ran: true, bytes: "61"}}
  - {do: queue.step, args: {message: $a, name: empty}, ok: {ran: true, bytes: ""}}
  # A timeout of zero is not the absence of one.
  - {do: queue.sleep, args: {message: $a, name: instant, delay_ms: 0}, ok: {state: done}}
  - {do: queue.sleep, args: {message: $a, name: nap, delay_ms: 500}, ok: {state: suspended}}
  # The reservation has ended, so the message can neither wait again nor complete its job.
  - {do: queue.wait_step, args: {message: $a, name: other}, err: QUEUE_INFLIGHT_EXPIRED}
  - {do: queue.complete, args: {message: $a}, err: QUEUE_INFLIGHT_EXPIRED}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: blocked, attempts: 0}}}
  - advance: {ms: 600}
  - run: receive
  # A step that has timed out differs from one with an empty value.
  - {do: queue.wait_step, args: {message: $a, name: nap, timeout_ms: 500}, ok: {state: timed_out}}
  - {do: queue.wait_step, args: {message: $a, name: empty, timeout_ms: 500}, ok: {state: done, bytes: ""}}
  - {do: queue.complete, args: {message: $a}}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: []}}
