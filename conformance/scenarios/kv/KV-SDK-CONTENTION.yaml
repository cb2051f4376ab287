# yaml-language-server: $schema=../schema.json
id: KV-SDK-CONTENTION
title: an update waits for its turn with growing delays, at most for the request timeout, and runs its function once
proves: [K-31]
refuses: [K-31]
codes: [KV_ISOLATION_CONFLICT, KV_BUSY, KV_UNAUTHORIZED]
subject: client
time: virtual
budget_ms: 30000
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - {connect: c1, args: {request_timeout_ms: 300}}
  - connect: c2
  - {start: kv.run, on: c2, as: other, call: holding, args: {route: $R}}
  - event: {of: other, ev: kv.body}
  - {do: kv.put, of: other, args: {key: "0a", bytes: "01"}}
  - {start: kv.put, on: c1, call: impatient, args: {route: $R, key: "0a", bytes: "ff"}}
  - settle: all
  - advance: {ms: 299}
  - pending: impatient
  # Delays of 1 to 2 ms, which double up to 50 to 100 ms.
  - count: {link: c1, dir: up, message: kv.begin, min: 8, max: 11}
  - advance: {ms: 101}
  - {join: impatient, err: {code: KV_ISOLATION_CONFLICT, outcome: rejected}}
  - answer: {link: c1, dir: up, message: kv.begin, form: refusal, value: {code: KV_BUSY, message: full}}
  - {start: kv.run, on: c1, as: t1, call: update, args: {route: $R}}
  - settle: all
  - advance: {ms: 2}
  - {do: kv.finish, of: other}
  - join: holding
  - advance: {ms: 8}
  - event: {of: t1, ev: kv.body}
  - {do: kv.get, of: t1, args: {key: "0a"}, ok: {bytes: "01"}}
  - {do: kv.put, of: t1, args: {key: "0a", bytes: "02"}}
  # Not even a refusal that passes makes the function run again.
  - answer: {link: c1, dir: up, message: kv.commit, form: refusal, value: {code: KV_BUSY, message: full}}
  - {do: kv.finish, of: t1}
  - {join: update, err: {code: KV_BUSY, outcome: rejected}}
  - answer: {link: c1, dir: up, message: kv.begin, form: refusal, value: {code: KV_UNAUTHORIZED, message: denied}}
  - {do: kv.put, on: c1, args: {route: $R, key: "0a"}, err: KV_UNAUTHORIZED}
  - settle: all
  - {broker_stats: b1, is: {transactions: 0}}
  - events: {of: t1, ev: kv.body, is: 1}
  - count: {link: c1, dir: up, message: kv.commit, at: read, is: 1}
