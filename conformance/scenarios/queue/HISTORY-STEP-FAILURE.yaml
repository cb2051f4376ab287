# yaml-language-server: $schema=../schema.json
id: HISTORY-STEP-FAILURE
title: a step failure that the handler catches keeps its causes and trace, and uses no attempt
subject: broker
transports: [tcp]
time: virtual
proves: [Q-204]
refuses: [Q-204]
auth: [anonymous]
auth_reason: "HISTORY-FAILURES reads failures with a JWT"
vars:
  R: "queue://$REALM/a/q"
  failure: {error_type: TypeError, reason: fetch failed, timed_out: false, still_running: false, abandoned: false, ran_for: 7}
  abandoned: {error_type: "", reason: "", timed_out: false, still_running: false, abandoned: true, ran_for: 7}
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, flows, flow_scope, job_history]}
  - {do: queue.enqueue, on: p, args: {route: $R, body: order}, save: {a: message_id}}
  - {do: queue.take, on: p, args: {selector: $R, reservation: 60, batch: 1, wait: 0, settles: true}, save: {m: deliveries.0}}
  - set: {ship: {route: $R, message_id: $a, token: $m.token, name: ship, failure: $failure, causes: ECONNREFUSED, trace: at ship}}
  - {do: queue.fail_step, on: p, args: $ship, ok: {stored: true}}
  # Neither a repeated request nor an abandoned step adds a failure.
  - {do: queue.fail_step, on: p, args: $ship, ok: {stored: true}}
  - {do: queue.fail_step, on: p, args: {route: $R, message_id: $a, token: $m.token, name: race, failure: $abandoned}, ok: {stored: true}}
  - do: queue.failures
    on: p
    args: {route: $R, message_id: $a}
    ok: {failures: [{attempt: 1, reason: 'step "ship" failed: TypeError: fetch failed', causes: ECONNREFUSED, trace: at ship}]}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: running, attempts: 0, last_error: ""}}}
