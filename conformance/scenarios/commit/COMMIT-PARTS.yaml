# yaml-language-server: $schema=../schema.json
id: COMMIT-PARTS
title: a commit applies all its parts or none, names the part that it refuses, and completes a message once
proves: [X-01, X-02, X-03, X-05]
refuses: [X-01, X-02, X-03, X-05]
codes: [COMMIT_BAD_REQUEST]
subject: broker
time: real
vars: {K: "kv://$REALM/a/k", S: "stream://$REALM/a/s", Q: "queue://$REALM/a/q"}
steps:
  - peer: p1
  - {do: commit.apply, on: p1, args: {parts: [], wait: 0}, err: COMMIT_BAD_REQUEST}
  - do: commit.apply
    on: p1
    args: {parts: [{$variant: put, route: $K, key: a, value: one}, {$variant: send, route: $Q, body: job}], wait: 0}
    save: {version: verdict.results.0, id: verdict.results.1}
  - do: queue.take
    on: p1
    args: {selector: $Q, reservation: 30, batch: 1, wait: 0, settles: true}
    ok: {deliveries: [{message_id: $id, body: job}]}
    save: {sent: deliveries.0.sent_at}
  - do: commit.apply
    on: p1
    args: {parts: [{$variant: append, route: $S, body: lost, metadata: "", discriminator: ""}, {$variant: check, route: $K, key: a, version: 0}], wait: 0}
    ok: {verdict: {$variant: rejected, part: 1, code: KV_VERSION_CONFLICT}}
  - do: commit.apply
    on: p1
    args:
      parts:
        - {$variant: append, route: $S, body: done, metadata: "", discriminator: "", expected_offset: 0}
        - {$variant: check, route: $K, key: a, version: $version}
        - {$variant: complete, route: $Q, message_id: $id, sent_at: $sent}
      wait: 0
    ok: {verdict: {$variant: committed, results: [0, $version, 0]}}
  - do: commit.apply
    on: p1
    args: {parts: [{$variant: put, route: $K, key: a, value: twice}, {$variant: complete, route: $Q, message_id: $id, sent_at: $sent}], wait: 0}
    ok: {verdict: {$variant: rejected, part: 1, code: QUEUE_MESSAGE_NOT_FOUND}}
  - {do: kv.read, on: p1, args: {route: $K, key: a}, ok: {row: {value: one, version: $version}}}
  - {do: stream.last, on: p1, args: {route: $S}, ok: {entry: {resource_offset: 0, body: done}}}
