# yaml-language-server: $schema=../schema.json
id: QUEUE-ORDER
title: messages leave in the order in which they came, and those of a session that ends return to their places
proves: [Q-01, Q-05, Q-07, Q-08, C-04, C-33]
refuses: [Q-08]
codes: [QUEUE_MESSAGE_NOT_FOUND]
subject: broker
time: real
labels: [on, off]
vars: {R: "queue://$REALM/a/q"}
steps:
  - peer: p1
  - peer: p2
  - {do: queue.reserve, on: p1, args: {selector: $R, reservation: 60}, ok: {messages: []}}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: a}, ok: {message_id: {$min: 1}}, save: {a: message_id}}
  - {do: queue.enqueue, on: p1, args: {route: "${R}2", body: other}, ok: {message_id: {$min: 1, $not: $a}}}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: b, delay: 0}, ok: {message_id: {$not: $a}}}
  - {send: p1, message: queue.enqueue, value: {route: $R, body: ""}, append: "00"}
  - {expect: p1, message: queue.enqueue, form: reply}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: d}}
  - {do: queue.reserve, on: p2, args: {selector: $R, reservation: 60}, ok: {$variant: {$absent: true}, messages: [{message_id: $a, body: a}]}, save: {first: messages.0.token}}
  - {do: queue.reserve, on: p2, args: {selector: $R, reservation: 60, batch: 0}, ok: {messages: [{body: b}]}, save: {b: messages.0}}
  - {do: queue.reserve, on: p2, args: {selector: $R, reservation: 60, batch: 1}, ok: {messages: [{body: ""}]}}
  - {do: queue.complete, on: p2, args: {route: $R, message_id: $b.message_id, token: $b.token}}
  - {do: queue.complete, on: p2, args: {route: $R, message_id: $b.message_id, token: $b.token}, err: {text: {$any: true}}}
  - {do: queue.complete, on: p1, args: {route: $R, message_id: $a, token: $first}, err: QUEUE_MESSAGE_NOT_FOUND, when: {labels: on}}
  - {do: queue.subscribe, on: p1, args: {pattern: $R}}
  - disconnect: p2
  - {expect: p1, message: queue.notify, where: {ready: 3}}
  - do: queue.reserve
    on: p1
    args: {selector: $R, reservation: 60, batch: 10}
    ok: {messages: [{message_id: $a, body: a, token: {$not: $first}}, {body: ""}, {body: d}]}
  - {do: queue.reserve, on: p1, args: {selector: $R, reservation: 60}, ok: {messages: []}}
