# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-DRAIN
title: a consumer and a client that drain reserve nothing more, release what comes late, and finish their handlers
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
  - hold_alone: {link: c1, dir: down, message: queue.take, as: late}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0b"}, save: {b: message}}
  - await: {link: c1, dir: down, message: queue.take, at: read, where: {deliveries: [{message_id: $b}]}}
  - settle: all
  - {start: queue.drain, of: k1, call: consumer}
  - await: {link: c1, dir: up, message: session.cancel}
  - release: late
  - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{message_id: $b, outcome: release}]}}
  - await: {link: c1, dir: down, message: queue.settle}
  - hold: {link: c1, dir: down, message: queue.settle, as: completed}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - settle: all
  - pending: consumer
  - release: completed
  - join: consumer
  - {do: queue.wait, of: k1}
  - events: {of: k1, ev: queue.message, is: 1}
  - {do: queue.consume, on: c1, as: k2, args: {selector: $R, concurrency: 2}}
  - event: {of: k2, ev: queue.message, where: {message: $b, attempt: 1}}
  - settle: all
  - {start: client.drain, on: c1, call: client}
  - eventually: {steps: [{broker_stats: b1, is: {parked: 0}}]}
  - settle: all
  # A handler may still use the client.
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0c"}, save: {c: message}}
  - settle: all
  - pending: client
  - {do: queue.finish, of: k2, args: {message: $b}}
  - join: client
  - {do: queue.wait, of: k2, err: conn.closed}
  - peer: p1
  - {do: queue.peek, on: p1, args: {route: $R}, ok: {messages: [{id: $c, state: ready}]}}
  - events: {of: k2, ev: queue.message, is: 1}
  - events: {of: k2, ev: queue.cancelled, is: 0}
