# yaml-language-server: $schema=../schema.json
id: FLOW-EXACT-SIGNAL
title: the generated methods answer one named wait, unless that has timed out, was cancelled or has another signal
subject: client
transports: [tcp]
time: virtual
auth: [anonymous]
auth_reason: "FLOW-CANCEL and FLOW-RESTART send the same requests with a JWT"
proves: [Q-243, Q-248]
refuses: [Q-248]
codes: [QUEUE_WAIT_ENDED]
needs: [queue, methods]
small_bodies: "it tests signals, whatever the body"
vars:
  R: "queue://$REALM/a/agents"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - connect: c1
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows, flow_scope, job_states, job_history, flow_journal]}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: task}}, save: {a: values}}
  - {do: queue.take, on: p, args: $take, save: {m: deliveries.0}}
  - {do: queue.await_step, on: p, args: {route: $R, message_id: $m.message_id, token: $m.token, name: ok, timeout: 0}, ok: {state: timed_out}}
  - do: method.call
    on: c1
    args: {method: queue.signal, values: {route: $R, message_id: $a, name: ok, value: late, exact: "true"}}
    err: {code: queue.wait_ended}
  # The step need not exist yet.
  - each:
      in: ["false", "true"]
      var: duplicate
      steps:
        - do: method.call
          on: c1
          args: {method: queue.signal, values: {route: $R, message_id: $a, name: "ok#2", value: ann, key: k, exact: "true"}}
          ok: {values: {step: "ok#2", duplicate: $duplicate}}
  - do: method.call
    on: c1
    args: {method: queue.signal, values: {route: $R, message_id: $a, name: "ok#2", value: bob, exact: "true"}}
    err: {code: queue.wait_ended}
  - {do: queue.await_step, on: p, args: {route: $R, message_id: $m.message_id, token: $m.token, name: "ok#2"}, ok: {state: done, value: ann}}
  - {do: queue.await_step, on: p, args: {route: $R, message_id: $m.message_id, token: $m.token, name: "ok#3"}, ok: {state: suspended}}
  - {do: method.call, on: c1, args: {method: queue.cancel, values: {route: $R, message_id: $a, graceful: "true"}}}
  - advance: {ms: 100}
  - {do: method.call, on: c1, args: {method: queue.get, values: {route: $R, message_id: $a}}, ok: {values: {state: ready, cancel_requested: "true", restarts: "0"}}}
  - {do: method.call, on: c1, args: {method: queue.steps, values: {route: $R, message_id: $a, name: "ok#3"}}, ok: {values: [{cancelled: "true"}]}}
  - do: method.call
    on: c1
    args: {method: queue.signal, values: {route: $R, message_id: $a, name: "ok#3", value: ann, exact: "true"}}
    err: {code: queue.wait_ended}
