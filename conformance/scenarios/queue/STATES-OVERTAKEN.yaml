# yaml-language-server: $schema=../schema.json
id: STATES-OVERTAKEN
title: a replacement spares a job that its group has overtaken, but not in a pause
subject: broker
transports: [tcp]
time: virtual
proves: [Q-184]
refuses: [Q-184]
broker: {settings: {limits: {queue_overtaken_ms: 5000}}}
vars:
  R: "queue://$REALM/a/q"
  replacement: {route: $R, body: state, group: g, unique: u, replace: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering]}
  - {do: queue.enqueue, on: p, args: $replacement}
  - advance: {s: 10}
  - {do: queue.enqueue, on: p, args: {route: $R, body: other, group: g}}
  - advance: {s: 1}
  - {do: queue.enqueue, on: p, args: $replacement, save: {overtaken: message_id}}
  - {do: queue.take, on: p, args: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}, ok: {deliveries: [{body: other}]}}
  - {do: queue.enqueue, on: p, args: $replacement}
  - {do: queue.get, on: p, args: {route: $R, message_id: $overtaken}, ok: {record: {state: blocked}}}
  - {do: queue.pause, on: p, args: {route: $R, group: g}}
  - {do: queue.enqueue, on: p, args: $replacement}
  - {do: queue.get, on: p, args: {route: $R, message_id: $overtaken}, ok: {record: {state: unknown}}}
