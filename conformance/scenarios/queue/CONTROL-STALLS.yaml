# yaml-language-server: $schema=../schema.json
id: CONTROL-STALLS
title: INFO says why jobs have waited, and the slot of a cancelled job can be freed
proves: [Q-85, Q-86]
refuses: [Q-85, Q-86]
codes: [QUEUE_MESSAGE_NOT_WAITING, QUEUE_BAD_REQUEST]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {limits: {queue_stall_ms: 5000}}}
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings]}
  - {peer: old, capabilities: [lifecycle, job_control]}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: {$list: {times: 3, var: i, value: {body: "j$i", group: g}}}}, save: {a: first_id}}
  - advance: {s: 4}
  - {do: queue.info, on: p, args: {route: $R}, ok: {oldest: 4000, ready_stall: {$absent: true}}}
  - advance: {s: 1}
  - {do: queue.info, on: p, args: {route: $R}, ok: {ready_stall: {cause: no_worker, waited: 5000}, blocked_stall: {$absent: true}}}
  - {do: queue.info, on: old, args: {route: $R}, ok: {oldest: {$absent: true}}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: j1}]}}
  - {do: queue.info, on: p, args: {route: $R}, ok: {oldest: 5000, blocked_stall: {cause: group, held_by: $a, key: g}}}
  - {do: queue.remove, on: p, args: {route: $R, message_id: $a, free_slot: true}, err: QUEUE_MESSAGE_NOT_WAITING}
  - {do: queue.remove, on: p, args: {route: $R, message_id: $a, force: true}}
  - {do: queue.info, on: p, args: {route: $R}, ok: {blocked_stall: {cause: cancelled_job}, held_slots: 1, held_slot: {id: $a, cancelled: true, expires_in: 60000}}}
  - {do: queue.remove, on: p, args: {route: $R, message_id: $a, free_slot: true}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: j2}]}}
  - {do: queue.purge, on: p, args: {route: $R, finished_only: true, free_slots: true}, err: QUEUE_BAD_REQUEST}
  - {do: queue.purge, on: p, args: {route: $R, free_slots: true}, ok: {count: 2}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: next, group: g}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: next}]}}
