# yaml-language-server: $schema=../schema.json
id: COMMIT-SDK-PARTS
title: a commit is one request with every kind of part, and returns a result for each
proves: [X-20, X-21]
subject: client
time: virtual
needs: [kv, queue, stream]
vars: {K: "kv://$REALM/a/b", S: "stream://$REALM/a/b", Q: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {do: kv.set, on: c1, args: {route: $K, key: "01", bytes: "aa"}, save: {one: version}}
  - {do: kv.set, on: c1, args: {route: $K, key: "02", bytes: "bb"}, save: {two: version}}
  - {do: kv.set, on: c1, args: {route: $K, key: "03", bytes: "cc"}, save: {three: version}}
  - do: commit.apply
    on: c1
    args:
      parts:
        - {kind: put, route: $K, key: "01", bytes: "a1", if_version: $one, ttl_ms: 2500}
        - {kind: delete, route: $K, key: "02", if_version: $two}
        - {kind: check, route: $K, key: "03", version: $three}
        - {kind: insert, route: $K, key: "04", bytes: "dd", ttl_ms: 3500}
        - {kind: put, route: $K, key: "05"}
        - {kind: delete, route: $K, key: "06"}
        - {kind: append, route: $S, bytes: "e0", metadata: "0f", type: ordered, expected_offset: 0}
        - {kind: append, route: $S, bytes: "e1"}
        - {kind: send, route: $Q, bytes: "f0"}
        - {kind: send, route: $Q, bytes: "f1", delay_ms: 2000, headers: {trace: abc}, max_attempts: 3, expires_after_ms: 60000}
    ok: {results: [{$min: 1}, 0, $three, {$min: 1}, {$min: 1}, 0, 0, 1, {$min: 1}, {$min: 1}]}
    save: {put: results.0, inserted: results.3, now: results.8, later: results.9}
  - count: {link: c1, dir: up, message: commit.apply, is: 1}
  - await:
      link: c1
      dir: up
      message: commit.apply
      where:
        fence: {$absent: true}
        parts:
          - {$variant: put, ttl: 2500, if_version: $one}
          - {$variant: remove, if_version: $two}
          - {$variant: check, version: $three}
          - {$variant: insert, ttl: 3500}
          - {$variant: put, ttl: {$absent: true}, if_version: {$absent: true}}
          - {$variant: remove, if_version: {$absent: true}}
          - {$variant: append, discriminator: ordered, expected_offset: 0}
          - {$variant: append, discriminator: "", expected_offset: {$absent: true}}
          - {$variant: send, max_attempts: {$absent: true}, expires_after: {$absent: true}}
          - {$variant: send, delay: 2, headers: [{key: trace, value: abc}], max_attempts: 3, expires_after: 60}
  - {do: kv.get_entry, on: c1, args: {route: $K, key: "01"}, ok: {bytes: "a1", version: $put}}
  - {do: kv.get_entry, on: c1, args: {route: $K, key: "04"}, ok: {bytes: "dd", version: $inserted}}
  - {do: kv.scan, on: c1, args: {route: $K}, ok: {items: [{key: "01"}, {key: "03", bytes: "cc"}, {key: "04"}, {key: "05", bytes: ""}]}}
  - {do: stream.read, on: c1, as: s1, args: {selector: $S}}
  - {do: sub.read, of: s1, args: {n: 2}, ok: {items: [{bytes: "e0", metadata: "0f"}, {bytes: "e1"}]}}
  - {do: queue.receive, on: c1, args: {selector: $Q, count: 2}, ok: {items: [{message: $now, bytes: "f0"}]}}
  - advance: {ms: 2100}
  - {do: queue.receive, on: c1, args: {selector: $Q, count: 2}, ok: {items: [{message: $later, bytes: "f1", headers: {trace: abc}}]}}
