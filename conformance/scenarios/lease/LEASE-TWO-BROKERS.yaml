# yaml-language-server: $schema=../schema.json
id: LEASE-TWO-BROKERS
title: equal routes in two brokers are unrelated leases
proves: [L-02, AC-B07]
subject: broker
time: real
labels: [on, off]
brokers: {b2: {}}
vars: {R: "lease://$REALM/renderers/a"}
steps:
  - peer: p1
  - peer: p2
    to: b2
  - do: lease.subscribe
    on: p2
    args: {selector: $R}
  - do: lease.acquire
    on: p1
    args: {route: $R, owner_id: w1, ttl: 60}
    ok: {kind: acquired}
  - do: lease.query
    on: p2
    args: {route: $R}
    ok: {held: false}
  - count: {peer: p2, dir: down, message: lease.notify, is: 0}
  - do: lease.acquire
    on: p2
    args: {route: $R, owner_id: w2, ttl: 60}
    ok: {kind: acquired}
  - do: lease.list
    on: p1
    args: {selector: $R, limit: 0}
    ok: {items: [{owner_id: w1}]}
