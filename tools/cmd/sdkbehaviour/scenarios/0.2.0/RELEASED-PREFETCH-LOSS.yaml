id: RELEASED-PREFETCH-LOSS
title: a lost worker's prefetched jobs still run, although each has only one attempt
proves: [Q-32, Q-49]
transports: [tcp]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - connect: c2
  - {peer: p1, negotiate: false}
  - {do: queue.enqueue_batch, on: p1, args: {route: $R, entries: {$list: {times: 4, var: i, value: {body: x, max_attempts: 1}}}}, save: {m1: first_id}}
  - set: {m2: {$sum: [$m1, 1]}, m3: {$sum: [$m1, 2]}, m4: {$sum: [$m1, 3]}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, prefetch: 3}}
  - event: {of: k1, ev: queue.message, where: {message: $m1}}
  - settle: all
  - {broker_stats: b1, is: {reservations: 4}}
  - events: {of: k1, ev: queue.message, is: 1}
  # The worker is lost during the first job. Time stands still, so it does not reconnect.
  - cut: c1
  - eventually: {steps: [{broker_stats: b1, is: {reservations: 0}}]}
  - do: queue.peek
    on: p1
    args: {route: $R, after: $m1}
    ok: {messages: {$list: {times: 3, var: i, value: {state: ready, attempts: 0}}}}
  - {do: queue.consume, on: c2, as: k2, args: {selector: $R, concurrency: 4}}
  - event: {of: k2, ev: queue.message, where: {message: $m2, attempt: 1}}
  - event: {of: k2, ev: queue.message, where: {message: $m3, attempt: 1}}
  - event: {of: k2, ev: queue.message, where: {message: $m4, attempt: 1}}
