# yaml-language-server: $schema=../schema.json
id: PLAIN-CLOSE
title: who closes its client holds nothing any more, and the next in line is served
proves: [W-36, L-31]
subject: client
time: real
first_level: lease
needs: [lease]
vars: {R: "lease://$REALM/renderers/a"}
steps:
  - peer: p1
  - connect: c1
    args: {owner_id: w1}
  - connect: c2
    args: {owner_id: w2}
  - do: lease.acquire
    on: c1
    as: l1
    args: {route: $R, ttl_ms: 60000}
  - start: lease.acquire
    on: p1
    args: {route: $R, owner_id: other, ttl: 60, wait: 30}
    call: waiting
  - join: waiting
    ok: {kind: queued}
  - do: client.close
    on: c1
  - join: waiting
    ok: {kind: acquired}
  - do: lease.query            # the other client of the same driver goes on
    on: c2
    args: {route: $R}
    ok: {held: true, owner_id: other}
