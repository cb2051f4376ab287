# yaml-language-server: $schema=../schema.json
id: KV-SDK-LEAVING
title: a client that leaves its session or drains waits for its open transactions and parked writes
proves: [K-30, K-36, W-67]
subject: client
time: virtual
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - {start: kv.run, on: c1, as: t1, call: first, args: {route: $R}}
  - event: {of: t1, ev: kv.body}
  - {inject: c1, dir: down, message: session.goaway, value: {grace_ms: 1000, code: 9202, reason: replaced}}
  - event: {of: c1, ev: client.state, where: {state: draining}}
  - advance: {ms: 600}
  - {do: kv.put, of: t1, args: {key: "0a"}}
  - {do: kv.finish, of: t1}
  - join: first
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {start: kv.run, on: c1, as: t2, call: second, args: {route: $R}}
  - event: {of: t2, ev: kv.body}
  - {start: client.drain, on: c1, call: drain}
  - settle: all
  - pending: drain
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, err: conn.closed}
  - {do: kv.get, of: t2, args: {key: "0a"}, ok: {bytes: ""}}
  - {do: kv.finish, of: t2}
  - join: second
  - join: drain
  - connect: c2
  - connect: c3
  - {start: kv.run, on: c2, as: t3, call: third, args: {route: $R}}
  - event: {of: t3, ev: kv.body}
  - {start: kv.put, on: c3, call: parked, args: {route: $R, key: "0b"}}
  - await: {link: c3, dir: down, message: session.parked}
  - settle: all
  - {start: client.drain, on: c3, call: patient}
  - settle: all
  - pending: patient
  - {do: kv.finish, of: t3}
  - join: third
  - join: parked
  - join: patient
