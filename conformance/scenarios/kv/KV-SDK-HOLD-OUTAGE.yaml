# yaml-language-server: $schema=../schema.json
id: KV-SDK-HOLD-OUTAGE
title: a holder dials again within a quarter of its remaining time, and so outlasts an outage that ends just before its deadline
proves: [K-39]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [kv, kv_control]
small_bodies: "a held value fits one record"
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  # After these short sessions the backoff is at its cap: from 2.5 to 5 s, whatever the jitter.
  - each:
      in: [2, 3, 4, 5, 6, 7]
      var: n
      steps:
        - cut: c1
        - event: {of: c1, ev: client.state, where: {state: reconnecting}}
        - settle: all
        - advance: {s: 5}
        - event: {of: c1, ev: client.state, where: {state: ready, sessions: $n}}
        - settle: all
  - {do: kv.hold, on: c1, as: long, args: {route: $R, key: "0a", ttl_ms: 8000}}
  - {do: kv.hold, on: c1, as: short, args: {route: $R, key: "0b", ttl_ms: 1850}}
  - {do: kv.held, of: short, ok: {deadline_ms: 1600}}
  - {shut: c1, as: dark}
  - mark: lost
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting, reason: conn.lost}}
  - settle: all
  - advance: {ms: 399}
  - events: {of: c1, ev: client.state, where: {reason: conn.refused}, since: lost, is: 0}
  # The attempts come after 400, 700, 925, 1094, 1220 and 1320 ms.
  - each:
      in: [2, 301, 226, 170, 128, 101]
      var: ms
      steps:
        - advance: {ms: $ms}
        - event: {of: c1, ev: client.state, where: {state: reconnecting, reason: conn.refused}}
        - settle: all
  # The next one is 100 ms later, although a quarter is less by now.
  - advance: {ms: 85}
  - events: {of: c1, ev: client.state, where: {reason: conn.refused}, since: lost, is: 6}
  - lift: dark
  - advance: {ms: 20}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 8}}
  - settle: all
  - advance: {s: 1}
  - {do: kv.held, of: short, ok: {state: held}}
  # Keys that were released shorten no delay.
  - {do: kv.release, of: short}
  - {do: kv.release, of: long}
  - mark: released
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 2499}
  - events: {of: c1, ev: client.state, where: {state: ready}, since: released, is: 0}
  - advance: {ms: 2501}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 9}}
always:
  - events: {of: short, ev: kv.lost, is: 0}
