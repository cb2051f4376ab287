# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-FREE
title: info shows the slot of a cancelled job, and cancel and purge free it
proves: [Q-85, Q-86]
transports: [tcp]
subject: client
time: virtual
needs: [queue]
vars:
  R: "queue://$REALM/a/b"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - connect: c1
  - {peer: p, capabilities: [lifecycle, transfer, job_control]}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: {$list: {times: 2, var: i, value: {body: "j$i", group: g}}}}, save: {a: first_id}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{message_id: $a}]}}
  - {do: method.call, on: c1, args: {method: queue.cancel, values: {route: $R, message_id: $a, force: "true"}}}
  - {do: method.call, on: c1, args: {method: queue.info, values: {route: $R}}, ok: {values: {held_slots: "1"}}}
  - {do: method.call, on: c1, args: {method: queue.cancel, values: {route: $R, message_id: $a, free_slot: "true"}}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{message_id: {$sum: [$a, 1]}}]}}
  - {do: method.call, on: c1, args: {method: queue.purge, values: {route: $R, free_slots: "true"}}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: next, group: g}, save: {next: message_id}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{message_id: $next}]}}
