# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-PREFETCH
title: a consumer fetches ahead for short jobs only, and releases its buffer without using attempts
proves: [Q-32, Q-35]
refuses: [Q-32]
transports: [tcp]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {peer: p1, negotiate: false}
  - {do: queue.enqueue_batch, on: p1, args: {route: $R, entries: {$list: {times: 6, var: i, value: {body: x}}}}, save: {m1: first_id}}
  - set: {m2: {$sum: [$m1, 1]}, m3: {$sum: [$m1, 2]}, m4: {$sum: [$m1, 3]}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, prefetch: 3}}
  - event: {of: k1, ev: queue.message, next: true, where: {message: $m1}}
  - settle: all
  - {broker_stats: b1, is: {reservations: 4, parked: 0}}
  - events: {of: k1, ev: queue.message, is: 1}
  - {do: queue.finish, of: k1, args: {message: $m1}}
  - event: {of: k1, ev: queue.message, next: true, where: {message: $m2}}
  - advance: {ms: 950}
  - {broker_stats: b1, is: {reservations: {$min: 3, $max: 4}}}
  # The job turns out to be long, so other workers get the buffered messages.
  - advance: {ms: 100}
  - eventually: {steps: [{broker_stats: b1, is: {reservations: 1, parked: 0}}]}
  - mark: long
  - advance: {s: 2}
  - count: {link: c1, dir: up, message: queue.take, since: long, is: 0}
  - {do: queue.finish, of: k1, args: {message: $m2}}
  - event: {of: k1, ev: queue.message, next: true, where: {message: $m3, attempt: 1}}
  - eventually: {steps: [{broker_stats: b1, is: {reservations: 4}}]}
  - settle: all
  - {start: queue.drain, of: k1, call: draining}
  - eventually: {steps: [{broker_stats: b1, is: {reservations: 1}}]}
  - {do: queue.finish, of: k1, args: {message: $m3}}
  - join: draining
  - {do: queue.peek, on: p1, args: {route: $R}, ok: {messages: {$list: {times: 3, var: i, value: {state: ready, attempts: 0}}}}}
  # No buffered message starts after its session has ended.
  - {do: queue.consume, on: c1, as: k2, args: {selector: $R, prefetch: 2}}
  - event: {of: k2, ev: queue.message, where: {message: $m4}}
  - settle: all
  - cut: c1
  - event: {of: k2, ev: queue.cancelled, where: {message: $m4}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - events: {of: k2, ev: queue.message, is: 1}
  - advance: {ms: 250}
  - event: {of: k2, ev: queue.message, next: true, where: {message: $m4, attempt: 1}}
