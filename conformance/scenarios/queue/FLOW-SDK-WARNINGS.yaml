# yaml-language-server: $schema=../schema.json
id: FLOW-SDK-WARNINGS
title: a worker reports a repeated step name, and a step that begins after another has failed, once each
subject: client
transports: [tcp]
time: virtual
auth: [anonymous]
auth_reason: "broker scenarios send the same requests with a JWT"
needs: [queue, workers]
proves: [Q-156]
refuses: [Q-156]
vars:
  R: "queue://$REALM/a/orders"
  C: "queue://$REALM/a/parcels"
  repeated: {name: fitz.queue.step_repeated}
  after_failure: {name: fitz.queue.step_after_failure}
steps:
  - {connect: c1, args: {events: true}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - routine: next_job
    steps:
      - {do: queue.send, on: c1, args: {route: $R}, save: {a: message}}
      - event: {of: k1, ev: queue.message, where: {message: $a}}
  - routine: both_mistakes
    steps:
      - run: next_job
      - {do: queue.step, args: {message: $a, name: ship, fail: lost}, ok: {failed: true}}
      - {do: queue.step, args: {message: $a, name: refund, bytes: "01"}, ok: {ran: true}}
      - events: {of: c1, ev: client.event, where: $after_failure, is: 1}
      - {do: queue.step, args: {message: $a, name: refund, bytes: "02"}, ok: {ran: false, bytes: "01"}}
      - events: {of: c1, ev: client.event, where: $repeated, is: 1}
      - {do: queue.sleep, args: {message: $a, name: refund, delay_ms: 1}, ok: {state: done}}
      - {do: queue.finish, of: k1, args: {message: $a}}
  # Repeating a failed step is neither mistake, nor is using the name of children. A later delivery starts afresh.
  - run: next_job
  - {do: queue.step, args: {message: $a, name: charge, fail: declined}, ok: {failed: true}}
  - {do: queue.step, args: {message: $a, name: charge}, ok: {ran: true}}
  - {do: queue.step, args: {message: $a, name: refund}, ok: {ran: true}}
  - {do: queue.send_child, on: c1, args: {message: $a, name: pack, route: $C}, save: {child: message}}
  - {do: queue.receive, on: c1, args: {selector: $C}, ok: {items: [{message: $child}]}}
  - {do: queue.complete, args: {message: $child}}
  - advance: {ms: 100}
  - {do: queue.wait_step, args: {message: $a, name: pack}, ok: {state: done}}
  - {do: queue.results, args: {message: $a, name: pack}, ok: {items: [{message: $child}]}}
  - {do: queue.step, args: {message: $a, name: mail, fail: bounced}, ok: {failed: true}}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - run: next_job
  - {do: queue.step, args: {message: $a, name: charge}, ok: {ran: true}}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - events: {of: c1, ev: client.event, is: 0}
  - run: both_mistakes
  - run: both_mistakes
  - {do: queue.drain, of: k1}
  - events: {of: c1, ev: client.event, is: 2}
