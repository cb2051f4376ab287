# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-SENDING
title: keys, batches, peeking and cancelling work against a broker, and the largest body arrives with its headers
proves: [Q-30, Q-31]
codes: [QUEUE_SEQUENCE_GAP, QUEUE_MESSAGE_NOT_WAITING, QUEUE_MESSAGE_NOT_FOUND]
subject: client
time: virtual
needs: [queue, methods]
vars:
  R: "queue://a/b/c" # 13 bytes
  size: {$sum: [$bound.queue_body_max, -13]}
steps:
  - connect: c1
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: a, key: k1}}, save: {a: values}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: again, key: k1}}, ok: {values: $a}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: gap, key: k1, sequence: "2"}}, err: QUEUE_SEQUENCE_GAP}
  - set: {many: {method: queue.send_many, values: {route: $R, entries: [{body: b, headers: {k: v}}, {body: c, delay: "60000"}], key: k1, sequence: "1"}}}
  - {do: method.call, on: c1, args: $many, ok: {values: {duplicate: "false"}}, save: {b: values.first_id}}
  - {do: method.call, on: c1, args: $many, ok: {values: {first_id: $b, duplicate: "true"}}}
  - {do: queue.receive, on: c1, args: {selector: $R}, ok: {items: [{message: $a}]}}
  - do: method.call
    on: c1
    args: {method: queue.peek, values: {route: $R, page_size: "2"}}
    ok: {values: [{id: $a, state: reserved, body: a}, {id: $b, state: ready, headers: {k: v}, body: b}, {state: delayed, body: c}]}
    when: {bodies: small}
  - do: method.call
    on: c1
    args: {method: queue.peek, values: {route: $R, page_size: "2"}}
    ok: {values: [{id: $a, state: reserved}, {id: $b, state: ready, headers: {k: v}}, {state: delayed, size: {$min: $size}}]}
    when: {bodies: large} # PEEK omits a large body
  - {do: method.call, on: c1, args: {method: queue.cancel, values: {route: $R, message_id: $a}}, err: QUEUE_MESSAGE_NOT_WAITING}
  - {do: method.call, on: c1, args: {method: queue.cancel, values: {route: $R, message_id: $b}}}
  - {do: method.call, on: c1, args: {method: queue.cancel, values: {route: $R, message_id: $b}}, err: QUEUE_MESSAGE_NOT_FOUND}
  # The largest body fits no reply together with its details, so the client reads it separately.
  - when: {bodies: small}
    repeat:
      times: 1
      steps:
        - set: {large: {method: queue.send, values: {route: $R, body: {$repeat: {text: x, times: $size}}, headers: {k: v}}}}
        - set: {whole: {route: $R, bytes: {$repeat: {text: "78", times: $size}}, headers: {k: v}, attempt: 1}}
        - {do: method.call, on: c1, args: $large}
        - {do: queue.receive, on: c1, args: {selector: $R}, ok: {items: [$whole]}}
        - {do: method.call, on: c1, args: $large}
        - {do: queue.consume, on: c1, as: k1, args: {selector: "queue://a/b/*"}}
        - event: {of: k1, ev: queue.message, where: $whole}
        - count: {link: c1, dir: up, message: queue.read_body, is: 2}
