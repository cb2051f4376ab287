# yaml-language-server: $schema=../schema.json
id: QUEUE-NOTIFY
title: every step that leaves a message ready is followed by one NOTIFY, and no other is
proves: [Q-03, Q-19, C-34]
refuses: [W-93]
codes: [QUEUE_INVALID_SUBSCRIPTION_PATTERN, QUEUE_SUBSCRIPTION_LIMIT]
subject: broker
time: virtual
vars: {R: "queue://$REALM/a/q"}
steps:
  - peer: p1
  - {do: queue.subscribe, on: p1, args: {pattern: "queue://$REALM/a/*"}, save: {id: subscription_id}}
  - {do: queue.subscribe, on: p1, args: {pattern: "queue://$REALM/b/*"}}
  - repeat:
      times: 3
      var: i
      steps:
        - {send: p1, message: queue.enqueue, value: {route: $R, body: x}}
        - {expect: p1, message: queue.enqueue, form: reply, next: true}
        - {expect: p1, message: queue.notify, where: {subscription_id: $id, concrete_route: $R, ready: $i, delayed: 0, inflight: 0}, next: true}
  - {do: queue.reserve, on: p1, args: {selector: $R, reservation: 2, batch: 3}, save: {m: messages.0}}
  - {do: queue.extend, on: p1, args: {route: $R, message_id: $m.message_id, token: $m.token, reservation: 2}}
  - {do: queue.complete, on: p1, args: {route: $R, message_id: $m.message_id, token: $m.token}}
  - each: {in: [1, 1, 100], var: delay, steps: [{do: queue.enqueue, on: p1, args: {route: $R, body: x, delay: $delay}}]}
  - advance: {ms: 1050}
  - {expect: p1, message: queue.notify, where: {ready: 2, delayed: 1, inflight: 2}, next: true}
  - advance: {s: 1}
  - {expect: p1, message: queue.notify, where: {ready: 4, delayed: 1, inflight: 0}, next: true}
  # A message that goes to a parked request is never ready.
  - {start: queue.reserve, on: p1, args: {selector: "${R}2", reservation: 60, wait: 5}, call: parked}
  - {do: queue.enqueue, on: p1, args: {route: "${R}2", body: x}}
  - {join: parked, ok: {messages: [{body: x}]}}
  - {do: queue.unsubscribe, on: p1, args: {pattern: "queue://$REALM/a/*"}}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: x}}
  - {do: queue.subscribe, on: p1, args: {pattern: "queue://$REALM/a"}, err: QUEUE_INVALID_SUBSCRIPTION_PATTERN}
  - count: {peer: p1, dir: down, message: queue.notify, is: 5}
  - peer: p2
  - {send: p2, records: {$list: {times: $bound.wildcard_subs_per_session_max, var: i, value: {message: queue.subscribe, value: {pattern: "queue://$REALM/w$i/*"}}}}}
  - {do: queue.subscribe, on: p2, args: {pattern: "queue://$REALM/**"}, err: QUEUE_SUBSCRIPTION_LIMIT}
