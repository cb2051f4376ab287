# yaml-language-server: $schema=../schema.json
id: FLOW-SDK-CONCURRENT
title: a running step finishes before a wait suspends its job, and for 30 s after its handler has failed
subject: client
transports: [tcp]
time: virtual
auth: [anonymous]
auth_reason: "broker scenarios send the same requests with a JWT"
needs: [queue, workers]
proves: [Q-157]
refuses: [Q-157]
vars:
  R: "queue://$REALM/a/orders"
  C: "queue://$REALM/a/parcels"
  overdue: {name: fitz.queue.step_overdue}
steps:
  - {connect: c1, args: {events: true}}
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows]}
  - {do: queue.configure, on: p, args: {route: $R, max_attempts: 1}} # no failed job is redelivered
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - routine: next_job
    steps:
      - {do: queue.send, on: c1, args: {route: $R}, save: {a: message}}
      - event: {of: k1, ev: queue.message, where: {message: $a}}
  # A wait holds back until the step's value is stored.
  - run: next_job
  - {start: queue.step, call: mailing, args: {message: $a, name: mail, bytes: "01", delay_ms: 5000}}
  - settle: all
  - {start: queue.wait_step, call: waiting, args: {message: $a, name: approved}}
  - advance: {s: 4}
  - count: {link: c1, dir: up, message: queue.await_step, is: 0}
  - advance: {s: 2}
  - {join: mailing, ok: {ran: true, bytes: "01"}}
  - {join: waiting, ok: {state: suspended}}
  # So does the outcome of a failed handler. Neither a step nor a wait begins meanwhile.
  - run: next_job
  - {start: queue.step, call: charging, args: {message: $a, name: charge, bytes: "02", delay_ms: 5000}}
  - settle: all
  - {start: queue.wait_step, call: too_late, args: {message: $a, name: approved}}
  - settle: all
  - {do: queue.finish, of: k1, args: {message: $a, fail: declined}}
  - {join: too_late, err: handle.stale}
  - {do: queue.step, args: {message: $a, name: ship}, err: handle.stale}
  - advance: {s: 4}
  - count: {link: c1, dir: up, message: queue.settle, is: 0}
  - advance: {s: 2}
  - {join: charging, ok: {ran: true, bytes: "02"}}
  - count: {link: c1, dir: up, message: queue.settle, where: {settlements: [{message_id: $a, outcome: retry}]}, is: 1}
  - events: {of: c1, ev: client.event, where: $overdue, is: 0}
  # A step that hangs delays the outcome by 30 s, which the reservation outlasts.
  - run: next_job
  - {start: queue.step, call: hanging, args: {message: $a, name: charge, delay_ms: 31000}}
  - settle: all
  - {do: queue.finish, of: k1, args: {message: $a, fail: declined}}
  - repeat: {times: 5, steps: [{advance: {s: 5}}]}
  - advance: {ms: 4900}
  - count: {link: c1, dir: up, message: queue.settle, is: 1}
  - advance: {ms: 200}
  - count: {link: c1, dir: up, message: queue.settle, where: {settlements: [{message_id: $a, outcome: retry}]}, is: 1}
  - events: {of: c1, ev: client.event, where: $overdue, is: 1}
  - count: {link: c1, dir: down, message: queue.settle, where: {stale: []}, is: 2}
  - advance: {s: 1}
  - {join: hanging, ok: {ran: true}}
  # The handler's cancellation, here by its timeout, ends that delay.
  - {do: queue.consume, on: c1, as: k2, args: {selector: $C, timeout_ms: 3000}}
  - {do: queue.send, on: c1, args: {route: $C}, save: {b: message}}
  - event: {of: k2, ev: queue.message, where: {message: $b}}
  - {start: queue.step, call: timing_out, args: {message: $b, name: pack, delay_ms: 4000}}
  - settle: all
  - {do: queue.finish, of: k2, args: {message: $b, fail: declined}}
  - advance: {ms: 2900}
  - count: {link: c1, dir: up, message: queue.settle, is: 2}
  - advance: {ms: 200}
  - count: {link: c1, dir: up, message: queue.settle, where: {settlements: [{message_id: $b, outcome: retry}]}, is: 1}
  - events: {of: c1, ev: client.event, where: $overdue, is: 1}
  - advance: {s: 1}
  - {join: timing_out, ok: {ran: true}}
  - count: {link: c1, dir: up, message: queue.await_step, is: 1}
