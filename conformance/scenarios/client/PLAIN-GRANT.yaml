# yaml-language-server: $schema=../schema.json
id: PLAIN-GRANT
title: a client takes a free route, sees itself as its holder, and gives it back
proves: [L-20, L-40, L-44]
subject: client
time: real
first_level: lease
needs: [lease]
vars: {R: "lease://$REALM/renderers/a"}
steps:
  - peer: p1
  - connect: c1
    args: {owner_id: w1}
  - do: lease.query
    on: c1
    args: {route: $R}
    ok: {held: false, owner_id: {$absent: true}, pending_waiters: 0}
  - do: lease.acquire
    on: c1
    as: l1
    args: {route: $R, ttl_ms: 60000}
    ok: {route: $R, owner_id: w1, fencing_token: {$min: 1}}
  - do: lease.query
    on: c1
    args: {route: $R}
    ok: {held: true, owner_id: w1, ttl_remaining_ms: {$min: 30000, $max: 60000}, pending_waiters: 0}
  - do: lease.query
    on: p1
    args: {route: $R}
    ok: {held: true, owner_id: w1}
  - do: lease.release
    of: l1
  - do: lease.query
    on: p1
    args: {route: $R}
    ok: {held: false}
always:
  - count: {link: c1, dir: up, message: lease.acquire, is: 1}
  - count: {link: c1, dir: up, message: lease.release, is: 1}
