# yaml-language-server: $schema=../schema.json
id: QUEUE-LOSSES
title: a message that kills its workers backs off and is delivered alone, so that it uses only its own attempts
proves: [Q-07, Q-18, Q-49, Q-50]
refuses: [Q-49, Q-50]
transports: [tcp]
subject: broker
time: virtual
vars:
  R: "queue://$REALM/a/q"
  all: {selector: "queue://$REALM/a/q", reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, negotiate: false}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: [{body: a}, {body: b}, {body: fresh}]}}
  - repeat:
      times: 2
      var: i
      steps:
        - peer: "w$i"
        - do: queue.take
          on: "w$i"
          args: {selector: $R, reservation: 60, batch: 2, wait: 0, settles: true}
          ok: {deliveries: [{body: a, attempt: 1}, {body: b, attempt: 1}]}
        - disconnect: "w$i"
        - eventually: {steps: [{broker_stats: b1, is: {reservations: 0}}]}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [{state: delayed, attempts: 0}, {state: delayed, attempts: 0}, {state: ready}]}}
  - advance: {ms: 1050}
  # Both are suspects. A session gets one, behind the ready work, and its next loss uses an attempt.
  - peer: w3
  - {do: queue.take, on: w3, args: $all, ok: {deliveries: [{body: fresh}, {attempt: 1}]}, save: {suspect: deliveries.1.message_id}}
  - disconnect: w3
  - eventually: {steps: [{broker_stats: b1, is: {reservations: 0}}]}
  - do: queue.peek
    on: p
    args: {route: $R}
    ok: {messages: {$set: [{id: $suspect, state: delayed, attempts: 1, last_error: {$len: {$min: 1}}}, {state: delayed, attempts: 0}, {body: fresh, state: ready, attempts: 0}]}}
  # An expiry is a loss, which uses an attempt if the session held nothing else.
  - set: {alone: {selector: "${R}2", reservation: 1, batch: 1, wait: 0, settles: true}}
  - {do: queue.enqueue, on: p, args: {route: "${R}2", body: c}}
  - repeat: {times: 2, var: i, steps: [{do: queue.take, on: p, args: $alone, ok: {deliveries: [{attempt: $i}]}}, {advance: {ms: 1050}}]}
  - {do: queue.peek, on: p, args: {route: "${R}2"}, ok: {messages: [{state: delayed, attempts: 2}]}}
  # Without `settles`, as with RESERVE, every end uses an attempt, and only a repeated loss of the session backs off.
  - set: {plain: {selector: "${R}3", reservation: 1, batch: 1, wait: 0, settles: false}}
  - {do: queue.enqueue, on: p, args: {route: "${R}3", body: d}}
  - repeat: {times: 3, var: i, steps: [{do: queue.take, on: p, args: $plain, ok: {deliveries: [{attempt: $i}]}}, {advance: {ms: 1050}}]}
  - repeat:
      times: 2
      var: i
      steps:
        - peer: "old$i"
        - {do: queue.reserve, on: "old$i", args: {selector: "${R}3", reservation: 60}, ok: {messages: [{body: d}]}}
        - disconnect: "old$i"
        - eventually: {steps: [{broker_stats: b1, is: {reservations: 0}}]}
  - {do: queue.peek, on: p, args: {route: "${R}3"}, ok: {messages: [{state: delayed, attempts: 5}]}}
