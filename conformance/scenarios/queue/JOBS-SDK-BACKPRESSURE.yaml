# yaml-language-server: $schema=../schema.json
id: JOBS-SDK-BACKPRESSURE
title: a connected client lets calls beyond its default limits wait
proves: [W-57]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue, stats, workers]
small_bodies: "it fills the request slots, which transfers do not use"
budget_ms: 60000
vars:
  R: "queue://$REALM/a/b"
  calls: {$sum: [$bound.sdk_in_flight_max, $bound.sdk_queue_max]}
steps:
  - connect: c1
  - hold: {link: c1, dir: down, message: queue.enqueue, as: slow}
  - hold: {link: c1, dir: down, message: queue.enqueue, nth: {$sum: [$bound.sdk_queue_max, 1]}, times: 0, as: last}
  - repeat: {times: $calls, var: i, steps: [{start: queue.send, on: c1, call: "s$i", args: {route: $R}}]}
  - await: {link: c1, dir: up, message: queue.enqueue, n: $bound.sdk_in_flight_max}
  - eventually: {steps: [{do: stats, ok: {queued: {$min: $bound.sdk_queue_max}}}]}
  - repeat: {times: 3, var: i, steps: [{start: queue.send, on: c1, call: "w$i", args: {route: "${R}2", bytes: "0$i"}}, {settle: all}, {pending: "w$i"}]}
  - cancel: w2
  - {join: w2, cancelled: true}
  - release: slow
  # Only one slot is freed at first, because different threads may write two calls that get their slots together.
  - await: {link: c1, dir: down, message: queue.enqueue, n: $calls, at: read}
  - {release: last, first: 1}
  - await: {link: c1, dir: up, message: queue.enqueue, n: {$sum: [$calls, 1]}}
  - count: {link: c1, dir: up, message: queue.enqueue, is: {$sum: [$calls, 1]}}
  - lift: last
  - repeat: {times: $calls, var: i, steps: [{join: "s$i"}]}
  - join: w1
  - join: w3
  - {do: queue.receive, on: c1, args: {selector: "${R}2", count: 9}, ok: {items: [{bytes: "01"}, {bytes: "03"}]}}
