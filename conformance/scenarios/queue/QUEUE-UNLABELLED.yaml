# yaml-language-server: $schema=../schema.json
id: QUEUE-UNLABELLED
title: an unlabelled RESERVE that is parked holds back the later ones of its session and nothing else
proves: [W-43, C-23]
subject: broker
time: virtual
labels: [off]
vars: {R: "queue://$REALM/a"}
steps:
  - peer: p1
  - peer: p2
  - each: {in: [first, second], var: body, steps: [{do: queue.enqueue, on: p1, args: {route: $R/full, body: $body}}]}
  - {start: queue.reserve, on: p1, args: {selector: $R/empty, reservation: 60, wait: 5}, call: parked}
  - {start: queue.reserve, on: p1, args: {selector: $R/full, reservation: 0}, call: bad}
  - {start: queue.reserve, on: p1, args: {selector: $R/full, reservation: 60}, call: behind}
  - {start: queue.reserve, on: p1, args: {selector: $R/empty, reservation: 60, wait: 1}, call: last}
  - {do: queue.enqueue, on: p1, args: {route: $R/other, body: x}}
  - advance: {s: 2}
  - pending: parked
  - {do: queue.reserve, on: p2, args: {selector: $R/full, reservation: 60}, ok: {messages: [{body: first}]}}
  - {do: queue.enqueue, on: p2, args: {route: $R/empty, body: woken}}
  - {join: parked, ok: {messages: [{body: woken}]}}
  - {join: bad, err: QUEUE_BAD_REQUEST}
  - {join: behind, ok: {messages: [{body: second}]}}
  - advance: {ms: 1050}
  - {join: last, ok: {messages: []}}
