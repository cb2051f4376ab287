# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-CONSUME
title: a consumer reserves no more than it can start, and completes what succeeds
proves: [Q-32, Q-34]
refuses: [Q-32]
codes: [QUEUE_UNAUTHORIZED]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - answer: {link: c1, dir: up, message: queue.reserve, form: refusal, value: {code: QUEUE_UNAUTHORIZED, message: denied}}
  - {do: queue.consume, on: c1, as: k0, args: {selector: $R}, err: QUEUE_UNAUTHORIZED}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0a"}, save: {a: message}}
  - mark: begun
  - {do: queue.consume, on: c1, as: k1, args: {selector: "queue://$REALM/a/*", concurrency: 3}}
  - event: {of: k1, ev: queue.message, where: {message: $a, route: $R, bytes: "0a"}}
  - settle: all
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0b"}, save: {b: message}}
  - event: {of: k1, ev: queue.message, where: {message: $b}}
  - settle: all
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0c"}, save: {c: message}}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0d"}, save: {d: message}}
  - event: {of: k1, ev: queue.message, where: {message: $c}}
  - settle: all
  - count: {link: c1, dir: up, message: queue.reserve, since: begun, is: 3}
  - order:
      link: c1
      frames:
        - {dir: up, message: queue.reserve, where: {batch: 3, wait: 0, reservation: 30}}
        - {dir: up, message: queue.reserve, where: {batch: 2, wait: $bound.queue_wait_secs_max}}
        - {dir: up, message: queue.reserve, where: {batch: 1}}
  - {do: queue.complete, args: {message: $b}, err: config.invalid}
  - {do: queue.extend, args: {message: $b, reservation_ms: 1000}, err: config.invalid}
  - {do: queue.finish, of: k1, args: {message: $b}}
  - event: {of: k1, ev: queue.message, where: {message: $d}}
  - await: {link: c1, dir: up, message: queue.complete, where: {route: $R, message_id: $b}}
  - each: {in: [$a, $c, $d], var: m, steps: [{do: queue.finish, of: k1, args: {message: $m}}]}
  - await: {link: c1, dir: down, message: queue.complete, form: reply, n: 4}
  - settle: all
  - {broker_stats: b1, is: {reservations: 0, parked: 1}}
