# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-DRAIN
title: a consumer and a client that drain reserve nothing more, give back what comes late, and finish their handlers
proves: [Q-31, Q-35]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0a"}, save: {a: message}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, concurrency: 2}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - hold_alone: {link: c1, dir: down, message: queue.reserve, as: late}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0b"}, save: {b: message}}
  - settle: all
  - {start: queue.drain, of: k1, call: consumer}
  - await: {link: c1, dir: up, message: session.cancel}
  - release: late
  - await: {link: c1, dir: up, message: queue.extend, where: {message_id: $b, reservation: 1}}
  - hold: {link: c1, dir: down, message: queue.complete, as: completed}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - settle: all
  - pending: consumer
  - release: completed
  - join: consumer
  - {do: queue.wait, of: k1}
  - advance: {ms: 1100}
  - events: {of: k1, ev: queue.message, is: 1}
  - {do: queue.consume, on: c1, as: k2, args: {selector: $R, concurrency: 2}}
  - event: {of: k2, ev: queue.message, where: {message: $b}}
  - settle: all
  - {start: client.drain, on: c1, call: client}
  - settle: all
  - {broker_stats: b1, is: {parked: 0}}
  # A handler may still use the client.
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0c"}, save: {c: message}}
  - settle: all
  - pending: client
  - {do: queue.finish, of: k2, args: {message: $b}}
  - join: client
  - {do: queue.wait, of: k2, err: conn.closed}
  - count: {link: c1, dir: down, message: queue.complete, form: reply, is: 2}
  - events: {of: k2, ev: queue.message, is: 1}
  - events: {of: k2, ev: queue.cancelled, is: 0}
