# yaml-language-server: $schema=../schema.json
id: PLAIN-EXTEND
title: extending a lease replaces its time to live and keeps its token
proves: [L-44]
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
    on: c1
    as: l1
    args: {route: $R, ttl_ms: 60000}
    save: {token: fencing_token}
  - do: lease.extend
    of: l1
    args: {ttl_ms: 300000}
    ok: {route: $R, owner_id: w1, fencing_token: $token}
  - do: lease.query
    on: p1
    args: {route: $R}
    ok: {held: true, owner_id: w1, ttl_remaining: {$min: 61, $max: 300}}
