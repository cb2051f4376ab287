# yaml-language-server: $schema=../schema.json
id: STATES-FLOW
title: the replacement of a dead flow cancels its children, and its own child runs before the jobs that were held
subject: broker
transports: [tcp]
time: virtual
proves: [Q-190, Q-191]
refuses: [Q-190, Q-191]
vars:
  R: "queue://$REALM/a/orders"
  C: "queue://$REALM/a/charges"
  order: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
  charge: {selector: $C, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows, job_states]}
  - {do: queue.configure, on: p, args: {route: $C, hold_on_dead: true}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: pay, unique: u}, save: {old: message_id}}
  - {do: queue.enqueue, on: p, args: {route: $C, body: card1, group: g, parent: {route: $R, id: $old, step: charge}}, save: {card: message_id}}
  - {do: queue.enqueue, on: p, args: {route: $C, body: receipt, parent: {route: $R, id: $old, step: mail}}}
  - {do: queue.enqueue, on: p, args: {route: $C, body: ship, group: g}}
  - {do: queue.dead_letter, on: p, args: {route: $C, message_id: $card}}
  - {do: queue.dead_letter, on: p, args: {route: $R, message_id: $old}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: corrected, unique: u, replace: true}, save: {new: message_id}}
  - advance: {ms: 100}
  - {do: queue.take, on: p, args: $charge, ok: {deliveries: []}}
  - {do: queue.take, on: p, args: $order, ok: {deliveries: [{body: corrected}]}, save: {m: deliveries.0}}
  - {do: queue.enqueue, on: p, args: {route: $C, body: card2, group: g, parent: {route: $R, id: $new, step: charge}}}
  - {do: queue.take, on: p, args: $charge, ok: {deliveries: [{body: card2}]}, save: {c: deliveries.0}}
  - {do: queue.settle, on: p, args: {route: $C, settlements: [{message_id: $c.message_id, token: $c.token, sent_at: $c.sent_at, outcome: complete}]}}
  - {do: queue.take, on: p, args: $charge, ok: {deliveries: []}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $m.message_id, token: $m.token, sent_at: $m.sent_at, outcome: complete}]}}
  - {do: queue.take, on: p, args: {selector: $C, reservation: 60, batch: 9, wait: 5, settles: true}, ok: {deliveries: [{body: ship}]}}
  - {do: queue.get, on: p, args: {route: $C, message_id: $card}, ok: {record: {state: dead, superseded: true}}}
