# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-LEAVING
title: a client leaves at GOAWAY without waiting for its handlers, and closing uses no attempt, even of a stuck handler
proves: [Q-35, Q-38, W-67]
refuses: [Q-35, Q-38]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - {connect: c1, args: {close_timeout_ms: 1000}}
  - {peer: p1, negotiate: false}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0a"}, save: {a: message}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, concurrency: 2}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - eventually: {steps: [{broker_stats: b1, is: {parked: 1}}]}
  # A message crosses the GOAWAY. No time passes until the client has left.
  - hold_alone: {link: c1, dir: down, message: queue.take, as: crossing}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0b"}, save: {b: message}}
  - await: {link: c1, dir: down, message: queue.take, at: read, where: {deliveries: [{message_id: $b}]}}
  - hold_alone: {link: c1, dir: down, message: queue.keep, as: kept}
  - {inject: c1, dir: down, message: session.goaway, value: {grace_ms: 10000, code: 9202, reason: replaced}}
  - event: {of: c1, ev: client.state, where: {state: draining}}
  - await: {link: c1, dir: down, message: queue.keep, form: reply, at: read}
  - await: {link: c1, dir: up, message: session.cancel}
  - settle: all
  - release: crossing
  - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{message_id: $b, outcome: release}]}}
  - settle: all
  - {do: client.status, on: c1, ok: {state: draining}}
  - release: kept
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - {do: queue.peek, on: p1, args: {route: $R}, ok: {messages: [{id: $a, state: reserved}, {id: $b, state: ready, attempts: 0}]}}
  - events: {of: k1, ev: queue.message, is: 1}
  - advance: {ms: 250}
  - await: {link: c1, dir: down, message: queue.keep, form: reply, n: 2}
  - event: {of: k1, ev: queue.message, where: {message: $b, attempt: 1}}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{message_id: $a, outcome: complete}]}}
  - events: {of: k1, ev: queue.cancelled, is: 0}
  - {do: queue.close, of: k1}
  - event: {of: k1, ev: queue.cancelled, where: {message: $b}}
  - {do: queue.wait, of: k1}
  - await: {link: c1, dir: up, message: queue.settle, n: 2, where: {settlements: [{message_id: $b, outcome: release}]}}
  - settle: all
  - {do: queue.consume, on: c1, as: k2, args: {selector: $R, stuck: true}}
  - event: {of: k2, ev: queue.message, where: {message: $b, attempt: 1}}
  - {start: client.close, on: c1, call: close}
  - event: {of: k2, ev: queue.cancelled}
  - repeat: {times: 4, steps: [{advance: {ms: 250}}]}
  - join: close
  - {do: queue.wait, of: k2, err: conn.closed}
  - eventually: {steps: [{broker_stats: b1, is: {reservations: 0}}]}
  - {do: queue.peek, on: p1, args: {route: $R}, ok: {messages: [{id: $b, state: ready, attempts: 0}]}}
  # Where a handler is cancelled by dropping it, it has ended already.
  - {do: queue.finish, of: k2, args: {message: $b}, any: true}
