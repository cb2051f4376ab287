# yaml-language-server: $schema=../schema.json
id: COMMIT-SDK-RECEIVED
title: a message's commit completes it, once, and in any session
proves: [X-24]
refuses: [X-24]
codes: [KV_VERSION_CONFLICT, QUEUE_MESSAGE_NOT_FOUND]
subject: client
time: virtual
needs: [kv, queue]
vars: {K: "kv://$REALM/a/b", Q: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - each: {in: ["0a", "0b", "0c"], var: body, steps: [{do: queue.send, on: c1, args: {route: $Q, bytes: $body}}]}
  - {do: queue.receive, on: c1, args: {selector: $Q, count: 3}, save: {a: items.0.message, b: items.1.message, c: items.2.message}}
  - {do: commit.apply, on: c1, args: {message: $a, parts: [{kind: check, route: $K, key: "0a", version: 7}]}, err: {code: KV_VERSION_CONFLICT, part: 0}}
  - {do: commit.apply, on: c1, args: {message: $a, parts: [{kind: put, route: $K, key: "0a"}]}, ok: {results: [{$min: 1}]}}
  - await: {link: c1, dir: up, message: commit.apply, where: {parts: [{$variant: put}, {$variant: complete, route: $Q, message_id: $a}]}}
  - {broker_stats: b1, is: {reservations: 2}}
  # A delivery takes one outcome.
  - {do: commit.apply, on: c1, args: {message: $a, parts: [{kind: put, route: $K, key: "0b"}]}, err: handle.stale}
  - {do: queue.retry, args: {message: $a, reason: late}, err: handle.stale}
  - {do: queue.reject, args: {message: $b, reason: bad}}
  - {do: commit.apply, on: c1, args: {message: $b, parts: [{kind: put, route: $K, key: "0b"}]}, err: handle.stale}
  - count: {link: c1, dir: up, message: commit.apply, is: 2}
  # The commit outlasts the session and its reservation, and needs no part of its own.
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {do: commit.apply, on: c1, args: {message: $c}, ok: {results: []}}
  - {do: queue.receive, on: c1, args: {selector: $Q}, ok: {items: []}}
  - {do: kv.scan, on: c1, args: {route: $K}, ok: {items: [{key: "0a"}]}}
