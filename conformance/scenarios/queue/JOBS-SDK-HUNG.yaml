# yaml-language-server: $schema=../schema.json
id: JOBS-SDK-HUNG
title: a job whose handler hangs cannot take every slot, and a stuck consumer says so
proves: [Q-32, Q-39]
refuses: [Q-32]
codes: [consumer.stuck]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue, workers]
budget_ms: 60000
vars: {R: "queue://$REALM/a/b"}
steps:
  - {connect: c1, args: {events: true}}
  - {peer: p, negotiate: false}
  - {do: queue.enqueue, on: p, args: {route: $R, body: a, max_attempts: 3}, save: {a: message_id}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, concurrency: 2, timeout_ms: 500, stuck: true}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - advance: {ms: 5550}
  - await: {link: c1, dir: down, message: queue.settle}
  - advance: {ms: 1050, only: broker}
  # A dropped handler frees its slot.
  - {event: {of: k1, ev: queue.message, where: {message: $a, attempt: 2}}, when: {handlers: dropped}}
  - when: {handlers: signalled}
    repeat:
      times: 1
      steps:
        - await: {link: c1, dir: down, message: queue.settle, n: 2}
        # Its last attempt is not used without a start.
        - advance: {ms: 2050, only: broker}
        - await: {link: c1, dir: down, message: queue.settle, n: 3}
        - do: queue.peek
          on: p
          args: {route: $R}
          ok: {messages: [{state: delayed, attempts: 2, last_error: {$contains: have not returned}}]}
        - {do: queue.remove, on: p, args: {route: $R, message_id: $a}}
        - events: {of: k1, ev: queue.message, is: 1}
        - events: {of: c1, ev: client.event, where: {name: fitz.queue.stuck}, is: 0}
        # Another job takes the other slot.
        - {do: queue.enqueue, on: p, args: {route: $R, body: b, max_attempts: 1}, save: {b: message_id}}
        - event: {of: k1, ev: queue.message, where: {message: $b}}
        - advance: {ms: 5550}
        - event: {of: c1, ev: client.event, where: {name: fitz.queue.stuck, count: 2}}
        - advance: {s: 60, only: driver}
        - event: {of: c1, ev: client.event, where: {name: fitz.queue.stuck}}
        - each: {in: [$a, $b], var: id, steps: [{do: queue.finish, of: k1, args: {message: $id, fail: late}}]}
        - {do: queue.drain, of: k1}
        - events: {of: c1, ev: client.event, where: {name: fitz.queue.stuck}, is: 2}
        # With stop_when_stuck, wait fails although the handler still runs.
        - {do: queue.enqueue, on: p, args: {route: $R, body: c}, save: {c: message_id}}
        - {do: queue.consume, on: c1, as: k2, args: {selector: $R, timeout_ms: 500, stuck: true, stop_when_stuck: true}}
        - event: {of: k2, ev: queue.message}
        - advance: {ms: 5550}
        - {do: queue.wait, of: k2, err: consumer.stuck}
        - event: {of: c1, ev: client.event, where: {name: fitz.queue.consumer_failed}}
        - {do: queue.finish, of: k2, args: {message: $c, fail: late}}
