# yaml-language-server: $schema=../schema.json
id: QUEUE-VALUES
title: every value is accepted at its bound and refused beyond it, and the largest message fits a reply with its route
proves: [Q-02, Q-03, Q-04, Q-05, Q-11]
refuses: [Q-02, Q-03, Q-04, Q-05]
codes: [QUEUE_BAD_REQUEST]
subject: broker
time: virtual
vars:
  R: "queue://a/b/c" # 13 bytes
  body: {$repeat: {text: x, times: {$sum: [$bound.queue_body_max, -13]}}}
  too_long: {$sum: [$bound.queue_reservation_secs_max, 1]}
steps:
  - peer: p1
  - each:
      in:
        - {route: $R, body: "${body}x"}
        - {route: $R, body: x, delay: {$sum: [$bound.queue_delay_secs_max, 1]}}
        - {route: "queue://a/b/*", body: x}
        - {route: a/b/c, body: x}
      var: args
      steps: [{do: queue.enqueue, on: p1, args: $args, err: QUEUE_BAD_REQUEST}]
  - {do: queue.enqueue, on: p1, args: {route: $R, body: late, delay: $bound.queue_delay_secs_max}}
  - each: {in: [small, $body, behind], var: b, steps: [{do: queue.enqueue, on: p1, args: {route: $R, body: $b}}]}
  - each:
      in:
        - {selector: $R, reservation: 0}
        - {selector: $R, reservation: $too_long}
        - {selector: $R, reservation: 1, batch: {$sum: [$bound.queue_batch_max, 1]}}
        - {selector: "queue://a/b", reservation: 1}
      var: args
      steps: [{do: queue.reserve, on: p1, args: $args, err: QUEUE_BAD_REQUEST}]
  - each:
      in: [small, $body, behind]
      var: b
      steps:
        - do: queue.reserve
          on: p1
          args: {selector: "queue://a/b/*", reservation: $bound.queue_reservation_secs_max, batch: $bound.queue_batch_max}
          ok: {messages: [{concrete_route: $R, body: $b}]}
          save: {m: messages.0}
  - each: {in: [0, $too_long], var: secs, steps: [{do: queue.extend, on: p1, args: {route: $R, message_id: $m.message_id, token: $m.token, reservation: $secs}, err: QUEUE_BAD_REQUEST}]}
