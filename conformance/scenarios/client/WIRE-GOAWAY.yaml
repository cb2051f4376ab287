# yaml-language-server: $schema=../schema.json
id: WIRE-GOAWAY
title: a client that is told that the broker goes away finishes its open requests, and then leaves at once
proves: [W-67]
codes: [GOAWAY_SHUTDOWN, lease.lost]
subject: client
time: virtual
auth: [anonymous]
auth_reason: its broker is scripted and does not look at tokens
needs: [lease]
vars: {R: "lease://$REALM/jobs"}
steps:
  - fake: f1
    script:
      rules:
        - {on: {message: lease.acquire}, do: [{reply: {message: lease.acquire, value: {kind: 0, fencing_token: 5}}}]}
        - {on: {message: lease.release}, do: [{reply: {message: lease.release, value: {}}}]}
        - {on: {message: lease.query, where: {route: $R/slow}}, do: [{wait: finish}, {reply: {message: lease.query, value: {held: false, pending_waiters: 4}}}]}
        - {on: {message: lease.query}, do: [{reply: {message: lease.query, value: {held: false, pending_waiters: 0}}}]}
  - link: c1
    to: f1
  - connect: c1
    args: {owner_id: w1, request_timeout_ms: 60000}
  - do: lease.acquire
    on: c1
    as: l1
    args: {route: $R/a, ttl_ms: 3600000}
  - start: lease.query
    on: c1
    args: {route: $R/slow}
    call: slow
  - await: {link: c1, dir: up, message: lease.query}
  - act: f1
    actions: [{send: {message: session.goaway, value: {grace_ms: 10000, code: GOAWAY_SHUTDOWN, reason: stop}}}]
  - event: {of: c1, ev: client.state, where: {state: draining}}
  - settle: all
  - advance: {s: 5, only: driver}
  - pending: slow
  - count: {link: c1, dir: up, message: session.connect, is: 1}
  # What came too late for the old session waits for the next one.
  - start: lease.query
    on: c1
    args: {route: $R/b}
    call: later
  - settle: all
  - open_gate: f1
    gate: finish
  - join: slow
    ok: {pending_waiters: 4}
  - settle: all
  - events: {of: l1, ev: lease.lost, where: {code: lease.lost, reason: broker_restarted}, min: 1}
  - event: {of: l1, ev: lease.lost, next: true, where: {code: lease.lost, reason: broker_restarted}}
  - settle: all
  - advance: {ms: 250, only: driver}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - join: later
