# yaml-language-server: $schema=../schema.json
id: PLAIN-HELD
title: a client that does not want to wait is told at once that another owner holds
refuses: [L-23]
codes: [LEASE_HELD]
subject: client
time: real
first_level: lease
needs: [lease]
vars: {R: "lease://$REALM/renderers/a"}
steps:
  - peer: p1
  - connect: c1
    args: {owner_id: w1}
  - do: lease.acquire
    on: p1
    args: {route: $R, owner_id: other, ttl: 60}
    save: {token: fencing_token}
  - do: lease.try_acquire
    on: c1
    as: l1
    args: {route: $R, ttl_ms: 60000}
    ok: {acquired: false}
  - await: {link: c1, dir: down, message: lease.acquire, form: refusal, where: {code: LEASE_HELD}}
  - do: lease.query
    on: c1
    args: {route: $R}
    ok: {held: true, owner_id: other, pending_waiters: 0}
  - do: lease.release
    on: p1
    args: {route: $R, owner_id: other, fencing_token: $token}
  - do: lease.try_acquire      # the refusal has changed nothing at the client
    on: c1
    as: l2
    args: {route: $R, ttl_ms: 60000}
    ok: {acquired: true, owner_id: w1, fencing_token: {$min: {$sum: [$token, 1]}}}
