# yaml-language-server: $schema=../schema.json
id: WIRE-GIVEN-UP-SLOTS
title: beyond one window of abandoned requests, they keep their slots until their replies arrive, and the connection stays
proves: [W-58]
codes: [request.timeout]
subject: client
time: virtual
auth: [anonymous]
auth_reason: the window does not depend on tokens
needs: [lease]
vars: {R: "lease://$REALM/jobs"}
steps:
  - connect: c1
    args: {owner_id: w1, in_flight: 1, request_timeout_ms: 1000}
  - {do: lease.acquire, on: c1, as: mine, args: {route: $R/mine, ttl_ms: 60000}}
  - hold_alone: {link: c1, dir: down, message: lease.query, as: slow, times: 0}
  - each:
      in: [1, 2]
      var: i
      steps:
        - {start: lease.query, on: c1, args: {route: $R/r$i}, call: "sent$i"}
        - settle: all
        - advance: {ms: 1000}
        - {join: "sent$i", err: {code: request.timeout, outcome: unknown}}
  - {start: lease.query, on: c1, args: {route: $R/r3}, call: unsent}
  - settle: all
  - advance: {ms: 1000}
  - {join: unsent, err: {code: request.timeout, outcome: rejected}}
  - {do: lease.extend, of: mine, args: {ttl_ms: 60000}}
  - {start: lease.query, on: c1, args: {route: $R/r4}, call: waiting}
  - settle: all
  - count: {link: c1, dir: up, message: lease.query, is: 2}
  - lift: slow
  - {join: waiting, ok: {held: false}}
  - events: {of: c1, ev: client.state, where: {state: reconnecting}, is: 0}
