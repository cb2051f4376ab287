# yaml-language-server: $schema=../schema.json
id: CONTROL-RATE
title: no period has more deliveries than a rate without a burst, and an unstarted release does not count
proves: [Q-62]
refuses: [Q-62]
subject: broker
transports: [tcp]
time: virtual
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 99, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings]}
  - {do: queue.configure, on: p, args: {route: $R, rate: 20, rate_period: 200}}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: {$list: {times: 40, var: i, value: {body: "j$i"}}}}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: {$len: 10}}}
  - advance: {ms: 100}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: {$len: 10}}, save: {m: deliveries.0}}
  - advance: {ms: 90}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: []}}
  - {do: queue.settle, on: p, args: {route: $R, settlements: [{message_id: $m.message_id, token: $m.token, sent_at: $m.sent_at, outcome: release, unstarted: true}]}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: j11}]}}
  - advance: {ms: 20}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: {$len: 10}}}
