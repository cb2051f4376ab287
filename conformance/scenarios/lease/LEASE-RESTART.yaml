# yaml-language-server: $schema=../schema.json
id: LEASE-RESTART
title: a killed broker begins with nothing, outwaits its holders and continues with higher fencing tokens
proves: [L-02, L-03, L-13, L-49, AC-B07, AC-B09]
refuses: [LC-02]
codes: [LEASE_INVALID_LIST_CURSOR, LEASE_QUEUE_FULL]
subject: broker
time: virtual
labels: [on, off]
vars: {AREA: "lease://$REALM/renderers"}
steps:
  - peer: p1
  - peer: p2
  - do: lease.acquire
    on: p1
    args: {route: "$AREA/a", owner_id: w1, ttl: 3600}
    ok: {kind: acquired}
  - do: lease.acquire
    on: p1
    args: {route: "$AREA/b", owner_id: w1, ttl: 3600}
    ok: {kind: acquired}
  - do: lease.acquire
    on: p2
    args: {route: "$AREA/a", owner_id: w2, ttl: 3600, wait: $bound.lease_wait_secs_max}
    ok: {kind: queued}
    save: {last: fencing_token}
  - do: lease.subscribe
    on: p2
    args: {selector: "$AREA/*"}
    save: {id: subscription_id}
  - do: lease.list
    on: p1
    args: {selector: "$AREA/*", limit: 1}
    ok: {items: {$len: 1}}
    save: {cursor: next, incarnation: items.0.holder_incarnation}
  - wall: {ms: -86400000, side: broker}
  - restart_broker: b1
  - closed: p1
  - closed: p2
  - peer: early
  - do: lease.acquire
    on: early
    args: {route: "$AREA/a", owner_id: w1, ttl: 3600}
    err: LEASE_QUEUE_FULL
  - advance: {s: 31}
  - peer: p3
  - peer: p4
  - do: lease.list
    on: p3
    args: {selector: "$AREA/*", limit: 0}
    ok: {items: [], next: {$absent: true}}
  - do: lease.query
    on: p3
    args: {route: "$AREA/a"}
    ok: {held: false, pending_waiters: 0}
  - do: lease.list
    on: p3
    args: {selector: "$AREA/*", cursor: $cursor, limit: 1}
    err: {code: LEASE_INVALID_LIST_CURSOR, text: "InvalidListCursor: broker lifetime", retry: immediate}
  - do: lease.acquire
    on: p3
    args: {route: "$AREA/a", owner_id: w1, ttl: 3600}
    ok: {kind: acquired, fencing_token: {$min: {$sum: [$last, 1]}}}
  - do: lease.list
    on: p4
    args: {selector: "$AREA/*", limit: 0}
    ok: {items: [{owner_id: w1, holder_incarnation: {$not: $incarnation}}]}
  - count: {peer: p3, dir: down, message: lease.notify, is: 0}
  - count: {peer: p4, dir: down, message: lease.notify, is: 0}
