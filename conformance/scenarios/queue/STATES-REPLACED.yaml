# yaml-language-server: $schema=../schema.json
id: STATES-REPLACED
title: a replacement takes the place of a failed job, a replaced job stays replaced, and a dead letter keeps its time
subject: broker
transports: [tcp]
time: virtual
proves: [Q-180, Q-181, Q-183]
refuses: [Q-180, Q-181, Q-183]
vars:
  A: "queue://$REALM/a/places"
  B: "queue://$REALM/a/marks"
  C: "queue://$REALM/a/times"
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, job_states]}
  # A plain send with the dead letter's key stays behind it. A replacement goes first, and the dead letter still holds.
  - {do: queue.configure, on: p, args: {route: $A, hold_on_dead: true}}
  - {do: queue.enqueue_batch, on: p, args: {route: $A, entries: [{body: pay, group: g, unique: u}, {body: ship, group: g}]}, save: {pay: first_id}}
  - {do: queue.dead_letter, on: p, args: {route: $A, message_id: $pay}}
  - {do: queue.enqueue, on: p, args: {route: $A, body: plain, group: g, unique: u}, save: {plain: message_id}}
  - {do: queue.take, on: p, args: {selector: $A, reservation: 60, batch: 9, wait: 0, settles: true}, ok: {deliveries: []}}
  - {do: queue.remove, on: p, args: {route: $A, message_id: $plain}}
  - {do: queue.enqueue, on: p, args: {route: $A, body: corrected, group: g, unique: u, replace: true}}
  - {do: queue.take, on: p, args: {selector: $A, reservation: 60, batch: 9, wait: 0, settles: true}, ok: {deliveries: [{body: corrected}]}, save: {m: deliveries.0}}
  - {do: queue.settle, on: p, args: {route: $A, settlements: [{message_id: $m.message_id, token: $m.token, sent_at: $m.sent_at, outcome: complete}]}}
  - {do: queue.take, on: p, args: {selector: $A, reservation: 60, batch: 9, wait: 0, settles: true}, ok: {deliveries: [{body: ship}]}}
  # Cancelling the successor does not bring the replaced job back.
  - {do: queue.enqueue, on: p, args: {route: $B, body: old, unique: u}}
  - {do: queue.take, on: p, args: {selector: $B, reservation: 60, batch: 9, wait: 0, settles: true}, save: {old: deliveries.0}}
  - {do: queue.enqueue, on: p, args: {route: $B, body: new, unique: u, replace: true}, save: {new: message_id}}
  - {do: queue.remove, on: p, args: {route: $B, message_id: $new}}
  - {do: queue.settle, on: p, args: {route: $B, settlements: [{message_id: $old.message_id, token: $old.token, sent_at: $old.sent_at, outcome: retry, delay: 1}]}}
  - advance: {s: 5}
  - {do: queue.take, on: p, args: {selector: $B, reservation: 60, batch: 9, wait: 0, settles: true}, ok: {deliveries: []}}
  # A retried dead letter waits for the rest of its delay.
  - {do: queue.enqueue, on: p, args: {route: $C, body: later, delay: 20}, save: {later: message_id}}
  - {do: queue.dead_letter, on: p, args: {route: $C, message_id: $later}}
  - advance: {s: 10}
  - {do: queue.retry_dead_letter, on: p, args: {route: $C, message_id: $later}}
  - advance: {s: 9}
  - {do: queue.take, on: p, args: {selector: $C, reservation: 60, batch: 9, wait: 0, settles: true}, ok: {deliveries: []}}
  - advance: {s: 2}
  - {do: queue.take, on: p, args: {selector: $C, reservation: 60, batch: 9, wait: 0, settles: true}, ok: {deliveries: [{body: later}]}}
