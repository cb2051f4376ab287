# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-HELD
title: after a reset, a consumer releases its buffer in the next session, and a running job only when its handler has returned
proves: [Q-57, Q-32]
refuses: [Q-57]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
budget_ms: 60000
needs: [queue, workers]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - connect: c2
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: [{body: x, group: a}, {body: x, group: b}, {body: x, group: a}]}, save: {a1: first_id}}
  - set: {b1: {$sum: [$a1, 1]}, a2: {$sum: [$a1, 2]}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, prefetch: 1, stuck: true}}
  - event: {of: k1, ev: queue.message, where: {message: $a1}}
  - {do: queue.consume, on: c2, as: k2, args: {selector: $R, concurrency: 4}}
  - settle: all
  - reset: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - events: {of: k2, ev: queue.message, is: 0}
  # Closing does not release a job whose handler still runs.
  - {do: queue.close, of: k1}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - events: {of: k2, ev: queue.message, where: {message: $b1, attempt: 1}, is: 1}
  - {do: queue.finish, of: k2, args: {message: $b1}}
  - when: {handlers: signalled}
    repeat:
      times: 1
      steps:
        - advance: {s: 5}
        - events: {of: k2, ev: queue.message, is: 1}
        - {do: queue.finish, of: k1, args: {message: $a1, fail: cancelled}}
  - event: {of: k2, ev: queue.message, where: {message: $a1, attempt: 1}}
  - events: {of: k2, ev: queue.message, is: 2}
  - {do: queue.finish, of: k2, args: {message: $a1}}
  - event: {of: k2, ev: queue.message, where: {message: $a2}}
  - {do: queue.finish, of: k2, args: {message: $a2}}
  - {do: queue.drain, of: k2}
  - events: {of: k1, ev: queue.message, is: 1}
  # Nor does a reset after the close.
  - when: {handlers: signalled}
    repeat:
      times: 1
      steps:
        - {do: queue.enqueue, on: p, args: {route: $R, body: x, group: a}, save: {a3: message_id}}
        - {do: queue.consume, on: c1, as: k3, args: {selector: $R, stuck: true}}
        - event: {of: k3, ev: queue.message, where: {message: $a3}}
        - {do: queue.close, of: k3}
        - settle: all
        - reset: c1
        - event: {of: c1, ev: client.state, where: {state: reconnecting, sessions: 2}}
        - settle: all
        - advance: {s: 1}
        - event: {of: c1, ev: client.state, where: {state: ready, sessions: 3}}
        - settle: all
        - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [{state: reserved}]}}
        - {do: queue.finish, of: k3, args: {message: $a3, fail: cancelled}}
        - {do: queue.wait, of: k3}
        - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [{state: ready, attempts: 0}]}}
