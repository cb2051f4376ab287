# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-HELD-RECEIVED
title: a received job holds its group after a reset, until the program has tried to end it
proves: [Q-57, Q-30]
refuses: [Q-57]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
budget_ms: 60000
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: [{body: x, group: a}, {body: x, group: b}, {body: x, group: c}]}, save: {a: first_id}}
  - set: {b: {$sum: [$a, 1]}, c: {$sum: [$a, 2]}, held: {state: reserved}, free: {state: ready, attempts: 0}}
  - {do: queue.receive, on: c1, args: {selector: $R, count: 3, reservation_ms: 5000}, ok: {items: [{message: $a}, {message: $b}, {message: $c}]}}
  - reset: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  # The release of this one waits for the next session.
  - {do: queue.complete, args: {message: $a}, err: handle.stale}
  - settle: all
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [$held, $held, $held]}}
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  # A program that extends is still at work.
  - {do: queue.extend, args: {message: $b, reservation_ms: 5000}, err: handle.stale}
  - {do: queue.retry, args: {message: $c, reason: failed}, err: handle.stale}
  - settle: all
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [$free, $held, $free]}}
  - advance: {s: 5}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [$free, {state: ready, attempts: 1}, $free]}}
