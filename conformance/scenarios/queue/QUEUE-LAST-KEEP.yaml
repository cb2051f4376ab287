# yaml-language-server: $schema=../schema.json
id: QUEUE-LAST-KEEP
title: with job_starts, a last attempt is marked, and a loss uses it only after its KEEP
proves: [Q-56]
refuses: [Q-56]
transports: [tcp]
subject: broker
time: virtual
vars:
  R: "queue://$REALM/a/q"
  all: {selector: $R, reservation: 10, batch: 9, wait: 0, settles: true}
steps:
  - {peer: w1, capabilities: [lifecycle, job_control, job_starts]}
  - {peer: w2, capabilities: [lifecycle, job_control, job_starts]}
  - {do: queue.configure, on: w1, args: {route: $R, max_attempts: 1}}
  - {do: queue.enqueue_batch, on: w1, args: {route: $R, entries: [{body: started}, {body: released}, {body: buffered, max_attempts: 1}, {body: more, max_attempts: 2}]}}
  - do: queue.take
    on: w1
    args: $all
    ok: {deliveries: [{keep_first: true}, {keep_first: true}, {keep_first: true}, {keep_first: {$absent: true}}]}
    save: {a: deliveries.0, b: deliveries.1}
  - {do: queue.keep, on: w1, args: {route: $R, message_id: $a.message_id, token: $a.token, reservation: 10}}
  - {do: queue.keep, on: w1, args: {route: $R, message_id: $b.message_id, token: $b.token, reservation: 10}}
  - disconnect: w1
  - eventually: {steps: [{broker_stats: b1, is: {reservations: 2}}]}
  - {do: queue.settle, on: w2, args: {route: $R, settlements: [{message_id: $b.message_id, token: $b.token, sent_at: $b.sent_at, outcome: release}]}, ok: {stale: []}}
  - advance: {ms: 10050}
  - set: {spared: {state: ready, attempts: 0}}
  - {do: queue.peek, on: w2, args: {route: $R}, ok: {messages: [{state: dead, attempts: 1}, $spared, $spared, $spared]}}
  # Nor does a loss count before the KEEP if the message was held alone.
  - {do: queue.take, on: w2, args: {selector: $R, reservation: 10, batch: 1, wait: 0, settles: true}, ok: {deliveries: [{body: released}]}}
  - advance: {ms: 10050}
  - {do: queue.peek, on: w2, args: {route: $R}, ok: {messages: [{state: dead}, $spared, $spared, $spared]}}
  # A client without the capability gets no mark.
  - {peer: older, capabilities: [lifecycle, job_control]}
  - {do: queue.take, on: older, args: $all, ok: {deliveries: {$list: {times: 3, var: i, value: {keep_first: {$absent: true}}}}}}
