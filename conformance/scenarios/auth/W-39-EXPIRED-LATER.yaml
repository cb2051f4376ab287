# yaml-language-server: $schema=../schema.json
id: W-39-EXPIRED-LATER
title: with recheck_access off, the end of a token does not end the session, whose permissions stay those of its CONNECT
proves: [W-39, A-38]
refuses: [A-38]
codes: [LEASE_UNAUTHORIZED]
subject: broker
time: virtual
auth: [token]
auth_reason: it is about tokens
labels: [on, off]
broker: {settings: {recheck_access: false}}
vars:
  R: "lease://$REALM/q/a"
steps:
  - mint: short
    expires_in_ms: 5000
    permissions: ["lease://$REALM/q/*#*"]
  - peer: p1
    token: $short
  - do: lease.acquire
    on: p1
    args: {route: $R, owner_id: w, ttl: 3600}
    ok: {kind: acquired}
    save: {first: fencing_token}
  - advance: {s: 20}
  - peer: late
    token: $short
    fails: any
  - do: lease.renew
    on: p1
    args: {route: $R, owner_id: w, fencing_token: $first, ttl: 3600}
  - do: lease.list
    on: p1
    args: {selector: "lease://$REALM/q/*", limit: 0}
    ok: {items: {$len: 1}}
  - do: lease.acquire
    on: p1
    args: {route: "lease://$REALM/other/a", owner_id: w, ttl: 30}
    err: {code: LEASE_UNAUTHORIZED, text: "unauthorized: permission denied"}
