# yaml-language-server: $schema=../schema.json
id: QUEUE-DEAD
title: a message whose reservations ended too often is set aside, also over a restart, and still takes its room
proves: [Q-18]
refuses: [Q-18]
codes: [QUEUE_FULL]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {limits: {queue_attempts_max: 2, queue_depth_max: 2}}}
vars: {R: "queue://$REALM/a/q"}
steps:
  - peer: p1
  - peer: p2
  - {do: queue.enqueue, on: p1, args: {route: $R, body: hopeless}}
  - {do: queue.reserve, on: p1, args: {selector: $R, reservation: 1}, ok: {messages: [{body: hopeless}]}}
  - advance: {s: 1}
  - {do: queue.reserve, on: p2, args: {selector: $R, reservation: 60}, ok: {messages: [{body: hopeless}]}}
  - disconnect: p2
  - eventually: {steps: [{broker_stats: b1, is: {reservations: 0}}]}
  - {do: queue.subscribe, on: p1, args: {pattern: $R}}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: fine}}
  - {expect: p1, message: queue.notify, where: {ready: 1, delayed: 0, inflight: 0}, next: true}
  - restart_broker: b1
  - peer: p3
  - {do: queue.enqueue, on: p3, args: {route: $R, body: x}, err: QUEUE_FULL}
  - {do: queue.reserve, on: p3, args: {selector: $R, reservation: 1, batch: 2}, ok: {messages: [{body: fine}]}}
