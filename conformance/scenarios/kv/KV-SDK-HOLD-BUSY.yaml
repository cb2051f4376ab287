# yaml-language-server: $schema=../schema.json
id: KV-SDK-HOLD-BUSY
title: a hold fails when it has got nothing but busy for the request timeout
proves: [K-39]
refuses: [K-39]
codes: [KV_BUSY]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [kv, kv_control]
small_bodies: "a held value fits one record"
vars: {leader: {route: "kv://$REALM/a/b", key: "0a", bytes: "01", ttl_ms: 30000}}
steps:
  - {connect: c1, args: {request_timeout_ms: 3000}}
  - answer: {link: c1, dir: up, message: kv.hold, times: 0, form: refusal, value: {code: KV_BUSY, message: full}, as: full}
  # A resend comes within a second, whatever the jitter.
  - {start: kv.hold, on: c1, as: h1, args: $leader, call: rejected}
  - settle: all
  - advance: {ms: 2900}
  - pending: rejected
  - advance: {ms: 1200}
  - {join: rejected, err: {code: KV_BUSY, outcome: rejected}}
  # Another answer starts the time again, and so does a lost session.
  - {start: kv.hold, on: c1, as: h1, args: $leader, call: patient}
  - settle: all
  - advance: {ms: 1500}
  - each:
      in: [KV_KEY_EXISTS, KV_ISOLATION_CONFLICT]
      var: code
      steps:
        - lift: full
        - answer: {link: c1, dir: up, message: kv.hold, form: refusal, value: {code: $code, message: wait}}
        - answer: {link: c1, dir: up, message: kv.hold, times: 0, form: refusal, value: {code: KV_BUSY, message: full}, as: full}
        - advance: {ms: 2900}
        - pending: patient
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - advance: {ms: 2650}
  - pending: patient
  - lift: full
  - advance: {ms: 1100}
  - join: patient
  - {do: kv.release, of: h1}
