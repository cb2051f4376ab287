# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-PLAIN
title: messages are sent, received, extended and completed by hand, with reservations in whole seconds
proves: [Q-30]
refuses: [Q-30]
codes: [QUEUE_INFLIGHT_EXPIRED]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {do: queue.subscribe, on: c1, as: s1, args: {selector: "queue://$REALM/*/*"}}
  - {do: queue.receive, on: c1, args: {selector: $R}, ok: {items: []}}
  - await: {link: c1, dir: up, message: queue.take, where: {reservation: 30, batch: 1, wait: 0, settles: false}}
  - each: {in: [1, 2], var: i, steps: [{do: queue.send, on: c1, args: {route: $R, bytes: "0c", delay_ms: 60000}}]}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0a"}, save: {a: message}}
  - {do: queue.send, on: c1, args: {route: "queue://$REALM/a/c", bytes: "0b"}, save: {b: message}}
  - {do: sub.read, of: s1, args: {n: 2}, ok: {items: [{route: $R, backlog: {ready: 1, delayed: 2, reserved: 0}}, {route: "queue://$REALM/a/c"}]}}
  - {do: queue.receive, on: c1, args: {selector: $R, count: 5, reservation_ms: 2000}, ok: {items: [{message: $a, route: $R, bytes: "0a", attempt: 1, headers: {$len: 0}, last_error: ""}]}}
  - {do: queue.receive, on: c1, args: {selector: "queue://$REALM/a/*", reservation_ms: 2000}, ok: {items: [{message: $b, route: "queue://$REALM/a/c", bytes: "0b"}]}}
  - {do: queue.extend, args: {message: $b, reservation_ms: 5000}}
  - advance: {s: 3}
  - {do: queue.complete, args: {message: $a}, err: QUEUE_INFLIGHT_EXPIRED}
  - mark: invalid
  - {do: queue.extend, args: {message: $b, reservation_ms: 1500}, err: config.invalid}
  - {do: queue.extend, args: {message: $b, reservation_ms: 0}, err: config.invalid}
  - {do: queue.send, on: c1, args: {route: "queue://$REALM/a/*"}, err: config.invalid}
  - {do: queue.receive, on: c1, args: {selector: $R, wait_ms: 30500}, err: config.invalid}
  - {do: queue.receive, on: c1, args: {selector: $R, reservation_ms: 500}, err: config.invalid}
  - {do: queue.receive, on: c1, args: {selector: $R, count: {$sum: [$bound.queue_batch_max, 1]}}, err: config.invalid}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, concurrency: {$sum: [$bound.queue_batch_max, 1]}}, err: config.invalid}
  - count: {link: c1, dir: up, since: invalid, is: 0}
  - {do: queue.complete, args: {message: $b}}
  - {do: queue.receive, on: c1, args: {selector: "queue://$REALM/**", count: 5}, ok: {items: [{message: $a, attempt: 2}]}}
