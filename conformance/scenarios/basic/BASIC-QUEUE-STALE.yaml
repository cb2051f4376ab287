# yaml-language-server: $schema=../schema.json
id: BASIC-QUEUE-STALE
title: an outcome fails, and changes nothing, once another worker has reserved the message
proves: [Q-30, Q-36]
subject: client
time: real
first_level: queue
needs: [queue]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - peer: p
  - each: {in: [a, b, c, d], var: body, steps: [{do: queue.enqueue, on: p, args: {route: $R, body: $body}}]}
  - do: queue.receive
    on: c1
    args: {selector: $R, count: 4, reservation_ms: 1000}
    ok: {items: {$len: 4}}
    save: {a: items.0.message, b: items.1.message, c: items.2.message, d: items.3.message}
  - repeat:
      times: 4
      var: i
      steps: [{do: queue.take, on: p, args: {selector: $R, reservation: 600, batch: 1, wait: 20, settles: false}, ok: {deliveries: {$len: 1}}}]
  # SETTLE would remove the message with any token (Q-48), so this needs COMPLETE.
  - {do: queue.complete, args: {message: $a}, err: QUEUE_MESSAGE_NOT_FOUND}
  # SETTLE succeeds, and lists the message in `stale`.
  - {do: queue.retry, args: {message: $b, reason: busy}, err: handle.stale}
  - {do: queue.snooze, args: {message: $c, delay_ms: 1}, err: handle.stale}
  - {do: queue.reject, args: {message: $d, reason: hopeless}, err: handle.stale}
  - do: queue.peek
    on: p
    args: {route: $R}
    ok: {messages: [{state: reserved}, {state: reserved}, {state: reserved}, {state: reserved}]}
