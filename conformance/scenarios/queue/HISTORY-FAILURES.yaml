# yaml-language-server: $schema=../schema.json
id: HISTORY-FAILURES
title: a job keeps its first failure and the latest four, and a sender sees no cause or trace
subject: broker
transports: [tcp]
time: virtual
proves: [Q-200, Q-201]
refuses: [Q-200, Q-201]
codes: [QUEUE_UNAUTHORIZED, QUEUE_MESSAGE_NOT_FOUND, QUEUE_BAD_REQUEST]
auth: [token]
auth_reason: it is about tokens
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 1, wait: 0, settles: true}
  too_long: {$repeat: {text: x, times: {$sum: [$bound.queue_trace_bytes_max, 1]}}}
steps:
  - each:
      in: [{name: worker, has: ["$R#consume"]}, {name: sender, has: ["$R#send", "$R#await"]}, {name: owner, has: ["$R#*"]}]
      var: who
      steps:
        - {mint: jwt, permissions: $who.has}
        - {peer: $who.name, token: $jwt, capabilities: [lifecycle, job_control, job_endings, job_steering, job_states, job_history]}
  - {do: queue.enqueue, on: sender, args: {route: $R, body: a}, save: {a: message_id}}
  - {do: queue.failures, on: worker, args: {route: $R, message_id: $a}, ok: {failures: []}}
  - each:
      in: [1, 2, 3, 4, 5]
      var: n
      steps:
        - {do: queue.take, on: worker, args: $take, save: {m: deliveries.0}}
        - {do: queue.settle, on: worker, args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: retry, delay: 0, reason: "reason $n", causes: "cause $n", trace: "trace $n"}]}}
  # A release is no failure.
  - {do: queue.take, on: worker, args: $take, ok: {deliveries: [{last_error: reason 5}]}, save: {m: deliveries.0}}
  - {do: queue.settle, on: worker, args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: release}]}}
  - {do: queue.take, on: worker, args: $take, save: {m: deliveries.0}}
  - {do: queue.settle, on: worker, args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: reject, trace: $too_long}]}, err: QUEUE_BAD_REQUEST}
  - {do: queue.settle, on: worker, args: {route: $R, settlements: [{message_id: $a, token: $m.token, sent_at: $m.sent_at, outcome: reject, reason: last, causes: hidden, trace: secret}]}}
  - do: queue.failures
    on: worker
    args: {route: $R, message_id: $a}
    ok:
      failures:
        - {attempt: 1, reason: reason 1, causes: cause 1, trace: trace 1, address: {$re: ":[0-9]+"}}
        - {attempt: 3, trace: trace 3}
        - {attempt: 4, trace: trace 4}
        - {attempt: 5, trace: trace 5}
        - {attempt: 6, reason: last, causes: hidden, trace: secret}
  - {do: queue.failures, on: sender, args: {route: $R, message_id: $a}, err: QUEUE_UNAUTHORIZED}
  - {do: queue.get, on: sender, args: {route: $R, message_id: $a}, ok: {record: {state: dead, last_error: last}}}
  - {do: queue.wait, on: sender, args: {route: $R, message_id: $a, wait: 0}, ok: {record: {state: dead, last_error: last}}}
  # The failures outlast a requeue, and an expired reservation is one more.
  - {do: queue.retry_dead_letter, on: owner, args: {route: $R, message_id: $a}}
  - {do: queue.take, on: worker, args: {selector: $R, reservation: 1, batch: 1, wait: 0, settles: true}}
  - advance: {s: 2}
  - {do: queue.failures, on: worker, args: {route: $R, message_id: $a}, ok: {failures: [{trace: trace 1}, {trace: trace 4}, {trace: trace 5}, {trace: secret}, {attempt: 1, trace: "", reason: {$contains: expired}}]}}
  - {do: queue.remove, on: owner, args: {route: $R, message_id: $a}}
  - {do: queue.failures, on: worker, args: {route: $R, message_id: $a}, err: QUEUE_MESSAGE_NOT_FOUND}
