# yaml-language-server: $schema=../schema.json
id: QUEUE-KEYS
title: a key stores each sequence once and rejects a gap, also after a restart, until it expires
proves: [Q-42]
refuses: [Q-42]
codes: [QUEUE_SEQUENCE_GAP, QUEUE_BAD_REQUEST, QUEUE_FULL]
broker: {settings: {limits: {queue_keys_max: 2}}}
transports: [tcp]
subject: broker
time: virtual
vars:
  R: "queue://$REALM/a/q"
  batch: {route: "queue://$REALM/a/q", entries: [{body: b}, {body: c}], key: k, sequence: 1}
steps:
  - peer: p1
  - each:
      in:
        - {route: $R, body: x, key: ""}
        - {route: $R, body: x, key: {$repeat: {text: k, times: {$sum: [$bound.queue_key_bytes_max, 1]}}}}
        - {route: $R, body: x, sequence: 1}
      var: args
      steps: [{do: queue.enqueue, on: p1, args: $args, err: QUEUE_BAD_REQUEST}]
  - {do: queue.enqueue, on: p1, args: {route: $R, body: gap, key: k, sequence: 1}, err: QUEUE_SEQUENCE_GAP}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: a, key: k}, save: {a: message_id}}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: again, key: k, sequence: 0}, ok: {message_id: $a}}
  - {do: queue.enqueue_batch, on: p1, args: {route: $R, entries: [{body: gap}], key: k, sequence: 2}, err: QUEUE_SEQUENCE_GAP}
  - {do: queue.enqueue_batch, on: p1, args: $batch, ok: {duplicate: false}, save: {b: first_id}}
  # A key belongs to its queue, and the limit to the family.
  - {do: queue.enqueue, on: p1, args: {route: "${R}2", body: other, key: k}, ok: {message_id: {$not: {$oneof: [0, $a, $b]}}}}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: x, key: third}, err: QUEUE_FULL}
  - {do: queue.remove, on: p1, args: {route: $R, message_id: $b}}
  - restart_broker: b1
  - {peer: p2, negotiate: false}
  - advance: {ms: {$sum: [$bound.queue_key_ms, -1000]}}
  - {do: queue.enqueue_batch, on: p2, args: $batch, ok: {first_id: $b, duplicate: true}}
  - {do: queue.enqueue, on: p2, args: {route: $R, body: again, key: k}, ok: {message_id: 0}}
  - {do: queue.peek, on: p2, args: {route: $R}, ok: {messages: [{body: a}, {body: c}]}}
  # A duplicate does not renew its key.
  - advance: {s: 3}
  - {do: queue.enqueue_batch, on: p2, args: $batch, err: QUEUE_SEQUENCE_GAP}
  - {do: queue.enqueue, on: p2, args: {route: $R, body: d, key: k}, ok: {message_id: {$not: {$oneof: [0, $a, $b]}}}}
  - {do: queue.enqueue, on: p2, args: {route: $R, body: e, key: third}}
