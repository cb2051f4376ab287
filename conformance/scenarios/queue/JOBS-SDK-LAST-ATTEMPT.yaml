# yaml-language-server: $schema=../schema.json
id: JOBS-SDK-LAST-ATTEMPT
title: a last attempt is kept when it gets a slot, starts on the reply, and is not used by a job that never started
proves: [Q-56, Q-33]
refuses: [Q-56]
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
  - {peer: p, negotiate: false}
  # A job with attempts left costs no KEEP.
  - {do: queue.enqueue, on: p, args: {route: $R, body: x, max_attempts: 2}, save: {x: message_id}}
  - {do: queue.consume, on: c1, as: k0, args: {selector: $R}}
  - event: {of: k0, ev: queue.message, where: {message: $x}}
  - {do: queue.finish, of: k0, args: {message: $x}}
  - {do: queue.drain, of: k0}
  - count: {link: c1, dir: up, message: queue.keep, is: 0}
  # Only the jobs with a slot are kept, neither waits for the other's reply, and no handler starts before its own.
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: {$list: {times: 4, var: i, value: {body: x, max_attempts: 1}}}}, save: {a: first_id}}
  - hold: {link: c1, dir: down, message: queue.keep, as: slow}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, concurrency: 2, prefetch: 2}}
  - await: {link: c1, dir: down, message: queue.keep, at: read, n: 2}
  - count: {link: c1, dir: up, message: queue.keep, is: 2}
  - events: {of: k1, ev: queue.message, is: 0}
  # The replies are lost. The next session releases the kept jobs, and all four still have their attempt.
  - reset: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - lift: slow
  - events: {of: k1, ev: queue.message, is: 0}
  - advance: {ms: 250}
  - repeat: {times: 2, steps: [{event: {of: k1, ev: queue.message, where: {attempt: 1}}}]}
  - {do: queue.peek, on: p, args: {route: $R, state: dead}, ok: {messages: []}}
  - {start: queue.drain, of: k1, call: draining}
  - {do: queue.close, of: k1}
  - join: draining
  # The worker is lost for good. Only the job whose handler has started becomes a dead letter.
  - connect: c2
  - {do: queue.consume, on: c2, as: k2, args: {selector: $R, prefetch: 3, reservation_ms: 5000}}
  - event: {of: k2, ev: queue.message, where: {message: $a, attempt: 1}}
  - {broker_stats: b1, is: {reservations: 4}}
  - {shut: c2, as: dark}
  - reset: c2
  - event: {of: c2, ev: client.state, where: {state: reconnecting}}
  - {broker_stats: b1, is: {reservations: 1}}
  - advance: {ms: 5050}
  - event: {of: k2, ev: queue.cancelled, where: {message: $a}}
  - {do: queue.peek, on: p, args: {route: $R, state: dead}, ok: {messages: [{id: $a, attempts: 1}]}}
  - {do: queue.consume, on: c1, as: k3, args: {selector: $R}}
  - repeat:
      times: 3
      steps:
        - {event: {of: k3, ev: queue.message, next: true, where: {attempt: 1}, save: {id: message}}}
        - {do: queue.finish, of: k3, args: {message: $id}}
  - {do: queue.drain, of: k3}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [{id: $a}]}}
  - events: {of: k2, ev: queue.message, is: 1}
  - lift: dark
  - {do: queue.close, of: k2}
  - advance: {s: 60} # by when the lost worker has delivered or abandoned its releases
