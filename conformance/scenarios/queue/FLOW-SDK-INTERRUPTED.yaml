# yaml-language-server: $schema=../schema.json
id: FLOW-SDK-INTERRUPTED
title: after a transient error of a step's request no other step begins, and trying one snoozes the job
subject: client
transports: [tcp]
time: virtual
auth: [anonymous]
auth_reason: "broker scenarios send the same requests with a JWT"
needs: [queue, workers, kv]
proves: [Q-155]
refuses: [Q-155]
codes: [QUEUE_FULL, handle.stale]
vars:
  R: "queue://$REALM/a/orders"
  full: {code: QUEUE_FULL, message: full}
steps:
  - {connect: c1, args: {events: true}}
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows]}
  - {do: queue.send, on: c1, args: {route: $R}, save: {a: message}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - event: {of: k1, ev: queue.message, where: {message: $a, attempt: 1}}
  # An error response is not resent. The handler may repeat the step, and then go on.
  - answer: {link: c1, dir: up, message: queue.set_step, form: refusal, value: $full}
  - {do: queue.step, args: {message: $a, name: charge, bytes: "01"}, err: QUEUE_FULL}
  - {do: queue.step, args: {message: $a, name: charge, bytes: "01"}, ok: {ran: true}}
  - answer: {link: c1, dir: up, message: queue.set_step, form: refusal, value: $full}
  - {do: queue.step, args: {message: $a, name: ship, bytes: "02"}, err: QUEUE_FULL}
  # It may not undo the step, nor choose an outcome after it has tried.
  - mark: blocked
  - {do: queue.step, args: {message: $a, name: refund}, err: {code: handle.stale, wire: false, text: {$re: ship}}}
  - {do: queue.step, args: {message: $a, name: ship}, err: handle.stale}
  - {do: queue.wait_step, args: {message: $a, name: approved}, err: handle.stale}
  - {do: queue.sleep, args: {message: $a, name: nap, delay_ms: 1}, err: handle.stale}
  - {do: queue.complete, args: {message: $a}, err: handle.stale}
  - {do: commit.apply, on: c1, args: {message: $a}, err: handle.stale}
  - {do: queue.retry, args: {message: $a, reason: refunded}, err: handle.stale}
  - {do: queue.reject, args: {message: $a, reason: refunded}, err: handle.stale}
  - {do: queue.snooze, args: {message: $a, delay_ms: 1}, err: handle.stale}
  - each:
      in: [queue.steps, queue.set_step, queue.await_step, queue.settle, commit.apply]
      var: request
      steps:
        - count: {link: c1, dir: up, message: $request, at: read, since: blocked, is: 0}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{message_id: $a, outcome: snooze, delay: 5000}]}}
  - event: {of: c1, ev: client.event, where: {name: fitz.queue.request_failed}}
  - settle: all
  - advance: {ms: 5100}
  - event: {of: k1, ev: queue.message, where: {message: $a, attempt: 1}}
  # A wait is interrupted in the same way, and the handler's failure does not count either.
  - answer: {link: c1, dir: up, message: queue.await_step, form: refusal, value: $full}
  - {do: queue.wait_step, args: {message: $a, name: approved}, err: QUEUE_FULL}
  - {do: queue.step, args: {message: $a, name: refund}, err: {code: handle.stale, text: {$re: approved}}}
  - {do: queue.finish, of: k1, args: {message: $a, fail: refunded}}
  - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{outcome: snooze}]}, n: 2}
  - settle: all
  - advance: {ms: 5100}
  - event: {of: k1, ev: queue.message, where: {message: $a, attempt: 1}}
  - events: {of: c1, ev: client.event, where: {name: fitz.queue.handler_failed}, is: 0}
  # A permanent error interrupts nothing. If no other step was tried, the handler's result counts.
  - answer: {link: c1, dir: up, message: queue.await_step, form: refusal, value: {code: QUEUE_UNAUTHORIZED, message: denied}}
  - {do: queue.wait_step, args: {message: $a, name: approved}, err: QUEUE_UNAUTHORIZED}
  - answer: {link: c1, dir: up, message: queue.set_step, form: refusal, value: $full}
  - {do: queue.step, args: {message: $a, name: ship}, err: QUEUE_FULL}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - {do: queue.drain, of: k1}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: []}}
