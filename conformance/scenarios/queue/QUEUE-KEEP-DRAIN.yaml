# yaml-language-server: $schema=../schema.json
id: QUEUE-KEEP-DRAIN
title: a draining broker adds its grace period to the time that it grants
proves: [Q-45]
transports: [tcp]
subject: broker
time: real
vars: {R: "queue://$REALM/a/q"}
steps:
  - peer: p1
  - {do: queue.enqueue, on: p1, args: {route: $R, body: a}}
  - {do: queue.take, on: p1, args: {selector: $R, reservation: 60, batch: 1, wait: 0, settles: true}, save: {a: deliveries.0}}
  - drain_broker: b1
  - {expect: p1, message: session.goaway}
  - {do: queue.keep, on: p1, args: {route: $R, message_id: $a.message_id, token: $a.token, reservation: 60}, ok: {granted: {$sum: [$bound.queue_resume_ms, $bound.drain_grace_ms]}}}
