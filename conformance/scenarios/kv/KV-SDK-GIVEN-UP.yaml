# yaml-language-server: $schema=../schema.json
id: KV-SDK-GIVEN-UP
title: the transaction of a BEGIN_WAIT that was given up is rolled back, also when the broker is busy at first
proves: [K-30]
refuses: [K-31]
codes: [KV_BUSY]
subject: client
time: virtual
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - {connect: c1, args: {request_timeout_ms: 1000}}
  - hold: {link: c1, dir: down, message: kv.begin_wait, as: late}
  - {start: kv.run, on: c1, as: t1, call: cancelled, args: {route: $R}}
  - await: {link: c1, dir: down, message: kv.begin_wait, at: read}
  - cancel: cancelled
  - {join: cancelled, cancelled: true}
  - answer: {link: c1, dir: up, message: kv.rollback, form: refusal, value: {code: KV_BUSY, message: full}}
  - release: late
  - settle: all
  - {broker_stats: b1, is: {transactions: 1}}
  - advance: {ms: 100}
  - {broker_stats: b1, is: {transactions: 0}}
  - hold: {link: c1, dir: down, message: kv.begin_wait, as: later}
  - {start: kv.run, on: c1, as: t1, call: overdue, args: {route: $R}}
  - settle: all
  # A client may allow the reply the wait plus the request timeout.
  - advance: {s: 2}
  - {join: overdue, err: {code: request.timeout, outcome: rejected}}
  - release: later
  - settle: all
  - {broker_stats: b1, is: {transactions: 0}}
  - events: {of: t1, ev: kv.body, is: 0}
