# yaml-language-server: $schema=../schema.json
id: FLOW-ROOM
title: in a full queue a started flow continues, and a new one waits for room without using its attempt
subject: broker
transports: [tcp]
time: virtual
proves: [Q-146, Q-147]
refuses: [Q-146, Q-147]
broker: {settings: {limits: {queue_depth_max: 8}}}
vars:
  R: "queue://$REALM/a/orders"
  C: "queue://$REALM/a/parcels"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
  full: {code: QUEUE_FULL, text: {$re: "^queue_depth_max"}}
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows, flow_scope]}
  - {do: queue.enqueue, on: p, args: {route: $R, body: started}, save: {a: message_id}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: new, max_attempts: 1}, save: {b: message_id}}
  - {do: queue.take, on: p, args: $take, save: {m: deliveries.1}}
  - repeat: {times: 8, steps: [{do: queue.enqueue, on: p, args: {route: $C, body: x}}]}
  - {do: queue.enqueue, on: p, args: {route: $C, body: x}, err: $full}
  - {do: queue.enqueue, on: p, args: {route: $C, body: x, parent: {route: $R, id: $a, step: pick}}}
  - {do: queue.enqueue, on: p, args: {route: $C, body: x, parent: {route: $R, id: $a, step: pack}}}
  - {do: queue.enqueue, on: p, args: {route: $C, body: x, parent: {route: $R, id: $b, step: pack}}, err: $full}
  - {do: queue.enqueue, on: p, args: {route: $C, body: x, parent: {route: $R, id: $a, step: label}}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $b, token: $m.token, sent_at: $m.sent_at, outcome: retry, reason: full}]}}
  - {do: queue.info, on: p, args: {route: $R}, ok: {delayed: 1, dead: 0, waiting_for_room: 1, room_cause: {$re: "^queue_depth_max"}}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: []}}
  - {do: queue.purge, on: p, args: {route: $C}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{message_id: $b, attempt: 1}]}}
