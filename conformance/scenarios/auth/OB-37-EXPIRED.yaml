# yaml-language-server: $schema=../schema.json
id: OB-37-EXPIRED
title: a view is stale while the token of its client is refused, and comes back with the next good one
proves: [OB-37]
refuses: [A-05]
codes: [auth.rejected]
subject: client
time: virtual
needs: [obs, tokens]
auth: [token]
auth_reason: it is about tokens
broker: {settings: {recheck_access: false}} # so that the session outlives its JWT
vars:
  R: "lease://$REALM/renderers"
steps:
  - mint: short
    expires_in_ms: 5000
  - mint: good
  - peer: holder
  - {do: lease.acquire, on: holder, args: {route: $R/a, owner_id: w, ttl: 3600}, ok: {kind: acquired}}
  - connect: c1
    args: {tokens: [$short, $short, $good]}
  - do: obs.open
    on: c1
    args: {selector: $R/*}
    as: v1
  - do: obs.ready
    of: v1
  - advance: {s: 6}
  - cut: c1
  - settle: all
  - event: {of: v1, ev: observer.state, where: {state: stale}}
  - repeat: {times: 2, steps: [{advance: {ms: 250, only: driver}}]}
  - do: obs.snapshot
    of: v1
    ok: {routes: [$R/a], stale: true}
  - repeat: {times: 4, steps: [{advance: {ms: 250, only: driver}}]}
  - settle: all
  - do: obs.status
    of: v1
    ok: {state: ready, generation: 2}
