# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-LEAVING
title: a client finishes its handlers before it leaves a session, and closing cancels them, also one that is stuck
proves: [Q-35, W-67]
refuses: [Q-35]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - {connect: c1, args: {close_timeout_ms: 1000}}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0a"}, save: {a: message}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, concurrency: 2}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - {inject: c1, dir: down, message: session.goaway, value: {grace_ms: 1000, code: 9202, reason: replaced}}
  - event: {of: c1, ev: client.state, where: {state: draining}}
  - advance: {ms: 500}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0b"}, save: {b: message}}
  - settle: all
  - {broker_stats: b1, is: {reservations: 1, parked: 0}}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - count: {link: c1, dir: down, message: queue.complete, form: reply, is: 1}
  - event: {of: k1, ev: queue.message, where: {message: $b}}
  - {do: queue.close, of: k1}
  - event: {of: k1, ev: queue.cancelled, where: {message: $b}}
  - {do: queue.wait, of: k1}
  - await: {link: c1, dir: up, message: queue.extend, where: {message_id: $b, reservation: 1}}
  - settle: all
  - advance: {ms: 1100}
  - {do: queue.consume, on: c1, as: k2, args: {selector: $R, stuck: true}}
  - event: {of: k2, ev: queue.message, where: {message: $b}}
  - {start: client.close, on: c1, call: close}
  - event: {of: k2, ev: queue.cancelled}
  - settle: all
  - advance: {ms: 250}
  - join: close
  - {do: queue.wait, of: k2, err: conn.closed}
  - {broker_stats: b1, is: {reservations: 0}}
  # Where a handler is cancelled by dropping it, it has ended already.
  - {do: queue.finish, of: k2, args: {message: $b}, any: true}
