# yaml-language-server: $schema=../schema.json
id: FILES-LISTS
title: an item names only complete files, with their size, in a well-formed list
proves: [T-20, T-21]
refuses: [T-20, T-21]
codes: [ATTACHMENT_BAD_REQUEST, ATTACHMENT_NOT_FOUND]
subject: broker
time: real
vars: {Q: "queue://$REALM/a/q", K: "kv://$REALM/a/k", S: "stream://$REALM/a/s"}
steps:
  - {peer: p, capabilities: [lifecycle, transfer]}
  - {do: attachment.create, on: p, args: {route: $Q, pipe: false}, save: {a: id, key: key}}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 1755800200, data: attached}}
  - {do: attachment.create, on: p, args: {route: $Q, pipe: false}, save: {unfinished: id}}
  - {do: attachment.create, on: p, args: {route: "rpc://$REALM/a", pipe: true}, save: {pipe: id}}
  - set: {good: {index: 0, is_body: false, id: $a, size: 8}}
  - {do: kv.begin, on: p, args: {route: "${K}2", mode: read_write}, save: {tx: tx}}
  - {do: stream.begin, on: p, args: {route: "${S}2"}, save: {session: append_session}}
  - each:
      in:
        - {err: ATTACHMENT_BAD_REQUEST, files: [{index: 1, is_body: false, id: $a, size: 8}]}
        - {err: ATTACHMENT_BAD_REQUEST, files: [$good, $good]}
        - {err: ATTACHMENT_BAD_REQUEST, files: [{index: 0, is_body: true, id: $a, size: 8}]}
        - {err: ATTACHMENT_BAD_REQUEST, files: [{index: 0, is_body: false, id: $a, size: 7}]}
        - {err: ATTACHMENT_BAD_REQUEST, files: [{index: 0, is_body: false, id: $pipe, size: 0}]}
        - {err: ATTACHMENT_NOT_FOUND, files: [{index: 0, is_body: false, id: $unfinished, size: 0}]}
        - {err: ATTACHMENT_NOT_FOUND, files: [{index: 0, is_body: false, id: {$bytes: AAAAAAAAAAAAAAAA}, size: 8}]}
        - {err: ATTACHMENT_NOT_FOUND, files: [{index: 0, is_body: false, id: {$hex: "00000000000000000000000000000000"}, size: 0}]}
      var: row
      steps:
        - {do: queue.enqueue, on: p, args: {route: $Q, body: x, files: $row.files}, err: $row.err}
        - {do: queue.enqueue_batch, on: p, args: {route: $Q, entries: [{body: x}], files: $row.files}, err: $row.err}
        - {do: kv.write, on: p, args: {route: $K, verb: put, key: k, value: x, sync: true, wait: 0, files: $row.files}, err: $row.err}
        - {do: kv.put, on: p, args: {tx: $tx, route: "${K}2", key: k, value: x, files: $row.files}, err: $row.err}
        - {do: kv.insert, on: p, args: {tx: $tx, route: "${K}2", key: k, value: x, files: $row.files}, err: $row.err}
        - {do: stream.append, on: p, args: {append_session: $session, expected_offset: 0, body: x, files: $row.files}, err: $row.err}
        - {do: stream.append_batch, on: p, args: {route: $S, records: [{body: x, metadata: "", discriminator: ""}], sync: true, wait: 0, files: $row.files}, err: $row.err}
  - do: queue.enqueue
    on: p
    args: {route: $Q, body: {$repeat: {text: x, times: {$sum: [$bound.queue_body_max, -90]}}}, files: [$good]}
    err: ATTACHMENT_BAD_REQUEST
  - {do: kv.write, on: p, args: {route: $K, verb: remove, key: k, value: "", sync: true, wait: 0, files: [$good]}, err: ATTACHMENT_BAD_REQUEST}
  - do: commit.apply
    on: p
    args:
      parts: [{$variant: send, route: $Q, body: x}, {$variant: append, route: $S, body: x, metadata: "", discriminator: ""}]
      wait: 0
      files: [$good, {index: 1, is_body: false, id: $unfinished, size: 0}]
    ok: {verdict: {$variant: rejected, part: 1, code: ATTACHMENT_NOT_FOUND}}
  - {do: queue.peek, on: p, args: {route: $Q}, ok: {messages: []}}
  - {do: kv.read, on: p, args: {route: $K, key: k}, ok: {row: {$absent: true}}}
  - {do: queue.enqueue, on: p, args: {route: $Q, body: x, files: [$good]}}
