# yaml-language-server: $schema=../schema.json
id: QUEUE-INDEX
title: the bound on the memory of a family counts messages and queues, and no bodies
proves: [Q-24]
refuses: [Q-24]
codes: [QUEUE_FULL]
subject: broker
time: virtual
broker: {settings: {limits: {queue_index_bytes_max: 5000}}} # one queue and three messages
vars: {R: "queue://$REALM/a/q", large: {$repeat: {text: x, times: 6000}}}
steps:
  - peer: p1
  - {do: queue.enqueue, on: p1, args: {route: $R, body: $large}}
  - {do: queue.enqueue, on: p1, args: {route: "${R}2", body: x}, err: QUEUE_FULL}
  - repeat: {times: 2, steps: [{do: queue.enqueue, on: p1, args: {route: $R, body: $large}}]}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: x}, err: QUEUE_FULL}
  - {do: queue.reserve, on: p1, args: {selector: $R, reservation: 60}, save: {m: messages.0}}
  - {do: queue.complete, on: p1, args: {route: $R, message_id: $m.message_id, token: $m.token}}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: x}}
