# yaml-language-server: $schema=../schema.json
id: TOKEN-EXPIRED-RECONNECT
title: a client that comes back with a token that has expired is refused until its source has another one
proves: [A-05, W-39]
refuses: [A-05, A-13]
codes: [auth.rejected]
subject: client
time: virtual
needs: [lease, tokens]
auth: [token]
auth_reason: it is about tokens
broker: {settings: {recheck_access: false}} # so that the session outlives its JWT
vars:
  R: "lease://$REALM/jobs/a"
steps:
  - mint: short
    expires_in_ms: 5000
  - mint: fresh
  - connect: c1
    args: {owner_id: w1, tokens: [$short, $short, $short, $short, $fresh]}
  - do: lease.acquire
    on: c1
    as: l1
    args: {route: $R, ttl_ms: 60000}
  - advance: {s: 6}
  - do: lease.query
    on: c1
    args: {route: $R}
    ok: {held: true}
  - cut: c1
  - event: {of: l1, ev: lease.lost}
  - advance: {ms: 250, only: driver}
  - event: {of: c1, ev: client.state, where: {state: reconnecting, reason: auth.rejected}}
  - repeat: {times: 7, steps: [{advance: {s: 1, only: driver}}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - count: {link: c1, dir: up, message: session.connect, where: {token: $short}, is: 4}
  - do: lease.query
    on: c1
    args: {route: $R}
    ok: {held: false}
