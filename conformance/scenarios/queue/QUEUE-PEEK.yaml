# yaml-language-server: $schema=../schema.json
id: QUEUE-PEEK
title: PEEK pages through every state without reserving, and REMOVE takes only ready and delayed messages
proves: [Q-51, Q-52]
refuses: [Q-51, Q-52]
codes: [QUEUE_MESSAGE_NOT_FOUND, QUEUE_MESSAGE_NOT_WAITING, QUEUE_BAD_REQUEST]
transports: [tcp]
subject: broker
time: virtual
vars: {R: "queue://$REALM/a/q"}
steps:
  - peer: p1
  - {do: queue.peek, on: p1, args: {route: $R}, ok: {next: {$absent: true}, messages: []}}
  - {do: queue.peek, on: p1, args: {route: $R, page_size: 0}, err: QUEUE_BAD_REQUEST}
  - {do: queue.remove, on: p1, args: {route: $R, message_id: 1}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.read_body, on: p1, args: {route: $R, message_id: 1}, err: QUEUE_MESSAGE_NOT_FOUND}
  - do: queue.enqueue_batch
    on: p1
    args: {route: $R, entries: [{body: dead}, {body: reserved}, {body: delayed, delay: 5}, {body: ready, headers: [{key: k, value: v}]}]}
    save: {first: first_id}
  - {do: queue.take, on: p1, args: {selector: $R, reservation: 60, batch: 2, wait: 0, settles: true}, save: {a: deliveries.0}}
  - {do: queue.settle, on: p1, args: {route: $R, settlements: [{message_id: $a.message_id, token: $a.token, sent_at: $a.sent_at, outcome: reject, reason: hopeless}]}, ok: {stale: []}}
  - do: queue.peek
    on: p1
    args: {route: $R, page_size: 3}
    ok: {messages: [{id: $first, state: dead}, {state: reserved, ready_at: {$absent: true}}, {state: delayed, ready_at: 1893456005000}]}
    save: {next: next}
  - do: queue.peek
    on: p1
    args: {route: $R, after: $next}
    ok: {next: {$absent: true}, messages: [{state: ready, attempts: 0, sent_at: 1893456000000, headers: [{key: k, value: v}], last_error: "", size: 5, body: ready}]}
  - each:
      in: [dead, reserved, delayed, ready]
      var: state
      steps:
        - {do: queue.peek, on: p1, args: {route: $R, state: $state}, ok: {messages: [{body: $state}]}, save: {id: messages.0.id}}
        - {do: queue.read_body, on: p1, args: {route: $R, message_id: $id}, ok: {body: $state}}
  - each: {in: [0, 1], var: i, steps: [{do: queue.remove, on: p1, args: {route: $R, message_id: {$sum: [$first, $i]}}, err: QUEUE_MESSAGE_NOT_WAITING}]}
  - each: {in: [2, 3], var: i, steps: [{do: queue.remove, on: p1, args: {route: $R, message_id: {$sum: [$first, $i]}}}]}
  - {do: queue.remove, on: p1, args: {route: $R, message_id: $id}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.read_body, on: p1, args: {route: $R, message_id: $id}, err: QUEUE_MESSAGE_NOT_FOUND}
  - restart_broker: b1
  - peer: p2
  - {do: queue.peek, on: p2, args: {route: $R}, ok: {messages: [{body: dead}, {body: reserved, state: ready, attempts: 0}]}}
