# yaml-language-server: $schema=../schema.json
id: KV-SDK-OUTCOMES
title: a lost BEGIN is sent again, a loss in front of COMMIT is rejected, and a lost COMMIT is unknown and never repeated
proves: [K-31]
refuses: [K-31]
codes: [KV_BACKEND_ERROR]
subject: client
time: virtual
budget_ms: 30000
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - drop: {link: c1, dir: down, message: kv.begin}
  - {start: kv.run, on: c1, as: t1, call: first, args: {route: $R}}
  - settle: all
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - event: {of: t1, ev: kv.body}
  - drop: {link: c1, dir: down, message: kv.put}
  - {do: kv.put, of: t1, args: {key: "0a"}}
  - {do: kv.finish, of: t1}
  - settle: all
  - cut: c1
  - {join: first, err: {code: conn.lost, outcome: rejected}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 500}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 3}}
  - settle: all
  # Nothing of a transaction goes into the next session.
  - {start: kv.run, on: c1, as: t2, call: second, args: {route: $R}}
  - event: {of: t2, ev: kv.body}
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 1000}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 4}}
  - settle: all
  - {do: kv.get, of: t2, args: {key: "0a"}, err: {code: conn.lost, outcome: rejected}}
  - {do: kv.finish, of: t2}
  - {join: second, err: {code: conn.lost, outcome: rejected}}
  - count: {link: c1, dir: up, message: kv.commit, is: 0}
  - drop: {link: c1, dir: down, message: kv.commit}
  - {start: kv.put, on: c1, call: lost, args: {route: $R, key: "0b"}}
  - await: {link: c1, dir: down, message: kv.commit, at: read}
  - restart_broker: b1
  - {join: lost, err: {code: conn.lost, outcome: unknown}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 2000}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 5}}
  - settle: all
  - answer: {link: c1, dir: up, message: kv.commit, form: refusal, value: {code: KV_BACKEND_ERROR, message: lost}}
  - {do: kv.put, on: c1, args: {route: $R, key: "0c"}, err: {code: KV_BACKEND_ERROR, outcome: unknown}}
  - drop: {link: c1, dir: down, message: kv.commit}
  - {start: kv.put, on: c1, call: overdue, args: {route: $R, key: "0d"}}
  - await: {link: c1, dir: down, message: kv.commit, form: reply, at: read, n: 2}
  - advance: {ms: $bound.sdk_request_timeout_ms}
  - {join: overdue, err: {code: request.timeout, outcome: unknown}}
  - {do: kv.scan, on: c1, args: {route: $R}, ok: {items: [{key: "0b"}, {key: "0d"}]}}
  - count: {link: c1, dir: up, message: kv.commit, at: read, is: 3}
