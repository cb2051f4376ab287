# yaml-language-server: $schema=../schema.json
id: FLOW-JOURNAL
title: the scope's listing has the entries of earlier calls, and a scope that cannot check them hands the job back
subject: broker
transports: [tcp]
time: virtual
proves: [Q-226]
refuses: [Q-226]
codes: [QUEUE_BAD_REQUEST, QUEUE_INFLIGHT_EXPIRED, QUEUE_FULL]
vars:
  R: "queue://$REALM/a/orders"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
  first: {follows: "", follows_wait: false, threaded: false, late: 0}
  later: {follows: charge, follows_wait: false, threaded: true, late: 300}
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows, flow_scope, flow_journal]}
  - {peer: old, capabilities: [lifecycle, job_control, job_endings, job_steering, flows, flow_scope]}
  - {do: queue.enqueue, on: p, args: {route: $R, body: order}, save: {a: message_id}}
  - {do: queue.take, on: p, args: $take, save: {m: deliveries.0}}
  # An entry needs the step's name and the job's reservation.
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, scope_token: $m.token, call: $first}, err: QUEUE_BAD_REQUEST}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, name: mail, call: $first}, err: QUEUE_BAD_REQUEST}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, name: mail, scope_token: 1, call: $first}, err: QUEUE_INFLIGHT_EXPIRED}
  # A step that has only an entry is in the scope's listing alone, after the results.
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, name: label, scope_token: $m.token, call: $first}, ok: {steps: []}}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a, name: charge, scope_token: $m.token, call: $first}, ok: {steps: []}}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a}, ok: {steps: []}}
  - {do: queue.set_step, on: p, args: {route: $R, message_id: $a, name: charge, value: paid, call: $later}}
  - {do: queue.await_step, on: p, args: {route: $R, message_id: $a, token: $m.token, name: pause, timeout: 0, call: $later}, ok: {state: timed_out}}
  - do: queue.steps
    on: p
    args: {route: $R, message_id: $a, scope_token: $m.token}
    ok:
      steps:
        - {name: charge, state: done, call: $first, wait_call: {$absent: true}}
        - {name: pause, state: done, call: {$absent: true}, wait_call: $later}
        - {name: label, state: open, call: $first}
  - {do: queue.steps, on: p, args: {route: $R, message_id: $a}, ok: {steps: [{name: charge, call: {$absent: true}}, {name: pause}]}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: release}]}}
  # A scope without the capability can neither list the steps nor complete the job.
  - {do: queue.take, on: old, args: $take, save: {m: deliveries.0}}
  - {do: queue.steps, on: old, args: {route: $R, message_id: $a, scope_token: $m.token}, err: QUEUE_FULL}
  - {do: queue.settle, on: old, args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: complete}]}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: delayed, attempts: 0}}}
