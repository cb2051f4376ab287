# yaml-language-server: $schema=../schema.json
id: FLOW-SDK-CANCELLED-WAIT
title: a handler that cancels its own wait fails its attempt, unless the job was suspended after all
subject: client
transports: [tcp]
time: virtual
auth: [anonymous]
auth_reason: "broker scenarios send the same requests with a JWT"
needs: [queue, workers]
proves: [Q-152]
refuses: [Q-152]
vars:
  R: "queue://$REALM/a/orders"
  failed: {name: fitz.queue.handler_failed}
  reason: "the handler cancelled its wait for step \"approved\"; use the wait's timeout instead"
steps:
  - {connect: c1, args: {events: true}}
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows]}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, stuck: true}} # an SDK may cancel the handler
  - routine: cancel_wait
    steps:
      - {do: queue.send, on: c1, args: {route: $R}, save: {a: message}}
      - event: {of: k1, ev: queue.message, where: {message: $a}}
      - {start: queue.wait_step, call: "waiting_$a", args: {message: $a, name: approved}}
      - await: {link: c1, dir: up, message: queue.await_step, at: read, where: {message_id: $a}}
      - settle: all
      - {cancel: "waiting_$a", cancelled: true}
      - settle: all
      - {do: queue.finish, of: k1, args: {message: $a}}
      - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{message_id: $a, outcome: retry, reason: $reason}]}}
      - settle: all
  # The broker has suspended the job, and only its reply is lost.
  - drop: {link: c1, dir: down, message: queue.await_step}
  - run: cancel_wait
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: blocked, attempts: 0}}}
  - events: {of: c1, ev: client.event, where: $failed, is: 0}
  # The broker has not seen the wait.
  - drop: {link: c1, dir: up, message: queue.await_step}
  - run: cancel_wait
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: delayed, attempts: 1}}}
  - events: {of: c1, ev: client.event, where: $failed, is: 1}
  - count: {link: c1, dir: up, message: queue.settle, is: 2}
