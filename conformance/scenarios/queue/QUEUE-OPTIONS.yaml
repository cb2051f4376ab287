# yaml-language-server: $schema=../schema.json
id: QUEUE-OPTIONS
title: options and batches are validated and stored whole, TAKE returns the details, and an expired message is a dead letter
proves: [Q-40, Q-41, Q-43, Q-44]
refuses: [Q-40, Q-41, Q-43, Q-44]
codes: [QUEUE_BAD_REQUEST, QUEUE_FULL]
broker: {settings: {limits: {queue_depth_max: 4}}}
transports: [tcp]
subject: broker
time: virtual
vars:
  R: "queue://a/b/c" # 13 bytes
  largest: {$repeat: {text: x, times: {$sum: [$bound.queue_body_max, -13]}}}
  headers: [{key: K, value: upper}, {key: k, value: ""}]
  one: {selector: "queue://a/b/c", reservation: 60, batch: 1, wait: 0, settles: true}
steps:
  - peer: p1
  - each:
      in:
        - {body: x, headers: [{key: "", value: v}]}
        - {body: x, headers: [{key: k, value: v}, {key: k, value: w}]}
        - {body: x, headers: [{key: {$repeat: {text: k, times: {$sum: [$bound.queue_header_name_bytes_max, 1]}}}, value: v}]}
        - {body: x, headers: [{key: k, value: {$repeat: {text: v, times: $bound.queue_headers_bytes_max}}}]}
        - {body: x, headers: {$list: {times: {$sum: [$bound.queue_headers_max, 1]}, var: i, value: {key: "k$i", value: v}}}}
        - {body: x, max_attempts: 0}
        - {body: x, delay: 5, expires_after: 5}
        - {body: "${largest}x"}
      var: entry
      steps: [{do: queue.enqueue_batch, on: p1, args: {route: $R, entries: [$entry]}, err: QUEUE_BAD_REQUEST}]
  - {do: queue.enqueue_batch, on: p1, args: {route: $R, entries: []}, err: QUEUE_BAD_REQUEST}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: x, headers: [{key: "", value: v}]}, err: QUEUE_BAD_REQUEST}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: x, delay: 5, expires_after: 5}, err: QUEUE_BAD_REQUEST}
  - {do: queue.take, on: p1, args: {selector: $R, reservation: 60, batch: 0, wait: 0, settles: true}, err: QUEUE_BAD_REQUEST}
  # A batch is stored whole or not at all.
  - {do: queue.enqueue_batch, on: p1, args: {route: $R, entries: [{body: x}, {body: x, max_attempts: 0}]}, err: QUEUE_BAD_REQUEST}
  - {do: queue.enqueue_batch, on: p1, args: {route: $R, entries: {$list: {times: 5, var: i, value: {body: x}}}}, err: QUEUE_FULL}
  - {start: queue.take, on: p1, args: {selector: "queue://a/b/*", reservation: 60, batch: 1, wait: 5, settles: true}, call: parked}
  - advance: {ms: 1500}
  - pending: parked
  - do: queue.enqueue_batch
    on: p1
    args: {route: $R, entries: [{body: running, headers: $headers, expires_after: 2}, {body: waiting, expires_after: 2}, {body: late, delay: 1, headers: $headers}]}
    ok: {duplicate: false}
    save: {first: first_id}
  - join: parked
    ok: {waited: 1500, deliveries: [{concrete_route: $R, message_id: $first, attempt: 1, sent_at: 1893456001500, headers: $headers, last_error: {$absent: true}, body: running}]}
    save: {running: deliveries.0}
  # Expiry does not interrupt a reservation, but the message is not redelivered.
  - advance: {ms: 1999}
  - {do: queue.peek, on: p1, args: {route: $R, state: dead}, ok: {messages: []}}
  - advance: {ms: 51}
  - do: queue.peek
    on: p1
    args: {route: $R}
    ok: {messages: [{state: reserved}, {id: {$sum: [$first, 1]}, state: dead, last_error: expired}, {id: {$sum: [$first, 2]}, state: ready}]}
  - {do: queue.settle, on: p1, args: {route: $R, settlements: [{message_id: $running.message_id, token: $running.token, sent_at: $running.sent_at, outcome: release}]}, ok: {stale: []}}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: $largest}, save: {large: message_id}}
  - restart_broker: b1
  - peer: p2
  - {do: queue.take, on: p2, args: $one, ok: {waited: 0, deliveries: [{concrete_route: {$absent: true}, sent_at: 1893456001500, headers: $headers, body: late}]}}
  - {do: queue.peek, on: p2, args: {route: $R, state: dead}, ok: {messages: [{body: running, last_error: expired}, {body: waiting, last_error: expired}]}}
  # The largest body leaves no room for the details.
  - {do: queue.take, on: p2, args: $one, ok: {deliveries: [{message_id: $large, body: {$absent: true}}]}}
  - {do: queue.read_body, on: p2, args: {route: $R, message_id: $large}, ok: {body: $largest}}
