# yaml-language-server: $schema=../schema.json
id: PLAIN-WAIT
title: an answer that says queued is no grant, and the client holds when the second answer has come
proves: [L-26, L-32, W-42]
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
  - start: lease.acquire
    on: c1
    as: l1
    args: {route: $R, ttl_ms: 60000, wait_ms: 30000}
    call: acquiring
  - await: {link: c1, dir: down, message: lease.acquire, where: {kind: queued}}
  - do: lease.query            # its answer comes behind that one
    on: c1
    args: {route: $R}
    ok: {held: true, owner_id: other, pending_waiters: 1}
  - pending: acquiring
  - do: lease.release
    on: p1
    args: {route: $R, owner_id: other, fencing_token: $token}
  - join: acquiring
    ok: {owner_id: w1, fencing_token: {$min: {$sum: [$token, 1]}}}
  - do: lease.query
    on: p1
    args: {route: $R}
    ok: {held: true, owner_id: w1, pending_waiters: 0}
  - do: lease.release
    of: l1
  - do: lease.query
    on: p1
    args: {route: $R}
    ok: {held: false}
