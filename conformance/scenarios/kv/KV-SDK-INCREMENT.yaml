# yaml-language-server: $schema=../schema.json
id: KV-SDK-INCREMENT
title: counters and times to live work alone, in a transaction and in a commit
proves: [K-38]
refuses: [K-38]
codes: [KV_NOT_AN_INTEGER]
transports: [tcp]
subject: client
time: virtual
needs: [kv, kv_control, methods]
small_bodies: "a counter is no large body"
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - {do: method.call, on: c1, args: {method: kv.increment, values: {route: $R, key: n, amount: "5"}}, ok: {values: "5"}}
  - do: commit.apply
    on: c1
    args:
      parts:
        - {kind: increment, route: $R, key: "6e", amount: -7}
        - {kind: increment, route: $R, key: "6f", amount: 3, ttl_ms: 1500}
    ok: {results: ["18446744073709551614", 3]}
  - {do: kv.get, on: c1, args: {route: $R, key: "6e"}, ok: {bytes: "2d32"}}
  - {do: kv.get_entry, on: c1, args: {route: $R, key: "6f"}, ok: {expires_at_ms: 1893456001500}}
  - {start: kv.run, on: c1, as: t, call: update, args: {route: $R}}
  - event: {of: t, ev: kv.body}
  - {do: kv.put, of: t, args: {key: "0a", bytes: "78", ttl_ms: 2000}}
  - {do: kv.insert, of: t, args: {key: "0b", bytes: "78", ttl_ms: 3000}}
  - {do: kv.finish, of: t}
  - join: update
  - {do: kv.get_many, on: c1, args: {route: $R, keys: ["0a", "0b"]}, ok: {items: [{expires_at_ms: 1893456002000}, {expires_at_ms: 1893456003000}]}}
  - {do: commit.apply, on: c1, args: {parts: [{kind: increment, route: $R, key: "0a", amount: 1}]}, err: {code: KV_NOT_AN_INTEGER, part: 0}}
  # An increment whose reply is lost is not sent again.
  - drop: {link: c1, dir: down, message: kv.increment}
  - {start: method.call, on: c1, args: {method: kv.increment, values: {route: $R, key: n, amount: "1"}}, call: lost}
  - await: {link: c1, dir: down, message: kv.increment, at: read, n: 2}
  - cut: c1
  - {join: lost, err: {outcome: unknown}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {do: kv.get, on: c1, args: {route: $R, key: "6e"}, ok: {bytes: "2d31"}}
