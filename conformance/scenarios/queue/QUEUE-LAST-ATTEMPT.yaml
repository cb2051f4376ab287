# yaml-language-server: $schema=../schema.json
id: QUEUE-LAST-ATTEMPT
title: with job_control alone, a shared loss uses the last of a message's own attempts, unless losses are lenient
proves: [Q-49]
refuses: [Q-49]
broker: {settings: {limits: {queue_attempts_max: 1}}}
brokers: {b2: {settings: {limits: {queue_lenient_losses: 1}}}}
transports: [tcp]
subject: broker
time: virtual
vars:
  R: "queue://$REALM/a/q"
  all: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: w1, capabilities: [lifecycle, job_control]}
  - {peer: w2, to: b2, capabilities: [lifecycle, job_control]}
  - each:
      in: [w1, w2]
      var: w
      steps:
        - {do: queue.enqueue_batch, on: $w, args: {route: $R, entries: [{body: a, max_attempts: 1}, {body: b, max_attempts: 2}, {body: c}]}}
        - {do: queue.take, on: $w, args: $all, ok: {deliveries: {$len: 3}}}
        - disconnect: $w
  - eventually: {steps: [{broker_stats: b1, is: {reservations: 0}}, {broker_stats: b2, is: {reservations: 0}}]}
  - set: {spared: {state: ready, attempts: 0, last_error: {$len: {$min: 1}}}}
  - peer: p1
  - {do: queue.peek, on: p1, args: {route: $R}, ok: {messages: [{state: dead, attempts: 1}, $spared, $spared]}}
  - {peer: p2, to: b2}
  - {do: queue.peek, on: p2, args: {route: $R}, ok: {messages: [$spared, $spared, $spared]}}
  # An older client has no such rule.
  - peer: w3
  - {do: queue.enqueue, on: w3, args: {route: $R, body: d, max_attempts: 1}}
  - {do: queue.take, on: w3, args: $all, ok: {deliveries: {$len: 3}}}
  - disconnect: w3
  - eventually: {steps: [{broker_stats: b1, is: {reservations: 0}}]}
  - {do: queue.peek, on: p1, args: {route: $R, state: ready}, ok: {messages: [{body: d, attempts: 0}]}}
