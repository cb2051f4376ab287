# yaml-language-server: $schema=../schema.json
id: COMMIT-SDK-REJECTED
title: a rejected part is the usual error of its code, and names the part and its route
proves: [X-22]
refuses: [X-22]
codes: [KV_VERSION_CONFLICT, KV_KEY_EXISTS, STREAM_CONCURRENCY_CONFLICT, KV_ISOLATION_CONFLICT]
transports: [tcp]
subject: client
time: virtual
needs: [kv]
vars: {K: "kv://$REALM/a/b", S: "stream://$REALM/a/b", Q: "queue://$REALM/a/b"}
steps:
  - {connect: c1, args: {request_timeout_ms: 1000}}
  - {do: kv.put, on: c1, args: {route: $K, key: "0a", bytes: "01"}}
  - each:
      in:
        - {part: {kind: put, route: $K, key: "0a", if_version: 0}, code: KV_VERSION_CONFLICT, class: KvVersionConflict}
        - {part: {kind: delete, route: $K, key: "0a", if_version: 0}, code: KV_VERSION_CONFLICT, class: KvVersionConflict}
        - {part: {kind: check, route: $K, key: "0a", version: 0}, code: KV_VERSION_CONFLICT, class: KvVersionConflict}
        - {part: {kind: insert, route: $K, key: "0a"}, code: KV_KEY_EXISTS, class: KvError}
        - {part: {kind: append, route: $S, expected_offset: 7}, code: STREAM_CONCURRENCY_CONFLICT, class: StreamError}
      var: row
      steps:
        - do: commit.apply
          on: c1
          args: {parts: [{kind: put, route: "kv://$REALM/a/other", key: "0b"}, $row.part, {kind: send, route: $Q}]}
          err: {code: $row.code, class: $row.class, outcome: rejected, wire: true, part: 1, message: {$contains: $row.part.route}}
  - {do: kv.scan, on: c1, args: {route: "kv://$REALM/a/other"}, ok: {items: []}}
  # Part 0 is a part too, and so is one whose wait has run out.
  - connect: c2
  - {start: kv.run, on: c2, as: other, call: holding, args: {route: $K}}
  - event: {of: other, ev: kv.body}
  - {start: commit.apply, on: c1, call: waiting, args: {parts: [{kind: put, route: $K, key: "0c"}]}}
  - await: {link: c1, dir: down, message: session.parked}
  - settle: all
  - advance: {ms: 1300, first: driver}
  - {join: waiting, err: {code: KV_ISOLATION_CONFLICT, outcome: rejected, part: 0}}
  - {do: kv.finish, of: other}
  - join: holding
  - count: {link: c1, dir: up, message: commit.apply, is: 6}
