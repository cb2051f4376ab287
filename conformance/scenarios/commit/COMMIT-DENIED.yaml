# yaml-language-server: $schema=../schema.json
id: COMMIT-DENIED
title: each part of a commit needs the permission of its own request, and a fence needs write access to the lease
proves: [X-02]
refuses: [X-02, X-06]
codes: [COMMIT_UNAUTHORIZED]
auth: [token]
auth_reason: it is about tokens
subject: broker
time: real
vars: {K: "kv://$REALM/a/k", read: {$variant: check, route: "kv://$REALM/a/k", key: a, version: 0}}
steps:
  - {mint: reads, permissions: ["kv://$REALM/**#read", "stream://$REALM/**#read", "queue://$REALM/**#read", "lease://$REALM/**#read"]}
  - {peer: p1, token: $reads, save: {life: lifecycle.broker_lifetime_id}}
  - {do: commit.apply, on: p1, args: {parts: [$read], wait: 0}, ok: {verdict: {$variant: committed, results: [0]}}}
  - each:
      in:
        - {part: {$variant: put, route: $K, key: b, value: x}, code: KV_UNAUTHORIZED}
        - {part: {$variant: remove, route: $K, key: b}, code: KV_UNAUTHORIZED}
        - {part: {$variant: append, route: "stream://$REALM/a/s", body: x, metadata: "", discriminator: ""}, code: STREAM_UNAUTHORIZED}
        - {part: {$variant: send, route: "queue://$REALM/a/q", body: x}, code: QUEUE_UNAUTHORIZED}
        - {part: {$variant: complete, route: "queue://$REALM/a/q", message_id: 1, sent_at: 1}, code: QUEUE_UNAUTHORIZED}
      var: row
      steps: [{do: commit.apply, on: p1, args: {parts: [$read, $row.part], wait: 0}, ok: {verdict: {$variant: rejected, part: 1, code: $row.code}}}]
  - do: commit.apply
    on: p1
    args: {parts: [$read], fence: {route: "lease://$REALM/a/l", fencing_token: 1, broker_lifetime_id: $life}, wait: 0}
    err: COMMIT_UNAUTHORIZED
