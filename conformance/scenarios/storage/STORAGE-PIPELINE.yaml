# yaml-language-server: $schema=../schema.json
id: STORAGE-PIPELINE
title: a request directly behind a change that waits for its flush sees that change, and replies of one type keep their order
proves: [K-21, S-19, S-33, ST-04, W-47, C-23]
subject: broker
time: real
labels: [off]
vars: {K: "kv://$REALM/a/k", Q: "queue://$REALM/a/q", S: "stream://$REALM/a/s"}
steps:
  - peer: p1
  - {do: kv.begin, on: p1, args: {route: $K, mode: read_write}, save: {t: tx}}
  - {do: kv.put, on: p1, args: {tx: $t, route: $K, key: a, value: x}}
  - send: p1
    records:
      - {message: kv.commit, value: {tx: $t, route: $K, ext: {persistence: sync}}}
      - {message: kv.commit, value: {tx: $t, route: $K}}
      - {message: kv.begin, value: {route: $K, mode: read_only}}
      - {message: kv.begin, value: {route: $K, mode: read_write}}
      - {message: kv.begin, value: {route: $K, mode: read_write}}
  - repeat:
      times: 2
      steps:
        - {expect: p1, message: kv.begin, save: {t: tx}}
        - {do: kv.get, on: p1, args: {tx: $t, route: $K, key: a}, ok: {value: x}}
  - {expect: p1, message: kv.begin, where: {code: KV_ISOLATION_CONFLICT}}
  - order: {peer: p1, frames: [{message: kv.commit, form: reply}, {message: kv.commit, form: refusal}]}

  - send: p1
    records:
      - {message: queue.enqueue, value: {route: $Q, body: a}}
      - {message: queue.enqueue, value: {route: "$Q/bad", body: x}}
      - {message: queue.enqueue, value: {route: $Q, body: b}}
      - {message: queue.reserve, value: {selector: $Q, reservation: 60, batch: 3}}
  - {expect: p1, message: queue.reserve, save: {got: messages}}
  - check: {value: $got, is: [{body: a}, {body: b}]}
  - order: {peer: p1, frames: [{message: queue.enqueue, form: reply}, {message: queue.enqueue, form: refusal}, {message: queue.enqueue, form: reply}]}

  - {do: stream.begin, on: p1, args: {route: $S}, save: {s: append_session}}
  - send: p1
    records:
      - {message: stream.append, value: {append_session: $s, expected_offset: 0, body: a}}
      - {message: stream.commit, value: {append_session: $s, sync: true}}
      - {message: stream.begin, value: {route: $S}}
      - {message: stream.last, value: {route: $S}}
  - {expect: p1, message: stream.begin, save: {s: append_session}}
  - {expect: p1, message: stream.last, save: {last: entry.body}}
  - check: {value: $last, is: a}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 1, body: b}}
