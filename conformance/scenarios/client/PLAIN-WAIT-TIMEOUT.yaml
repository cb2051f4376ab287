# yaml-language-server: $schema=../schema.json
id: PLAIN-WAIT-TIMEOUT
title: a wait that was in vain ends with an error and without a lease
proves: [L-26]
refuses: [L-32]
codes: [LEASE_TIMEOUT]
subject: client
time: real
first_level: lease
auth: [anonymous]
auth_reason: it is long, and what it shows is the same with a token
needs: [lease]
vars: {R: "lease://$REALM/renderers/a"}
steps:
  - peer: p1
  - connect: c1
    args: {owner_id: w1}
  - do: lease.acquire
    on: p1
    args: {route: $R, owner_id: other, ttl: 60}
  - do: lease.acquire
    on: c1
    as: l1
    args: {route: $R, ttl_ms: 60000, wait_ms: 1000}
    err: {code: LEASE_TIMEOUT, class: LeaseTimeout, wire: true}
  - do: lease.query
    on: c1
    args: {route: $R}
    ok: {held: true, owner_id: other, pending_waiters: 0}
