# yaml-language-server: $schema=../schema.json
id: HANDLE-LIFETIME
title: a handle names its broker lifetime, and has a higher fencing token after a restart
proves: [L-49, L-94]
subject: client
time: virtual
needs: [lease]
vars: {R: "lease://$REALM/jobs/a"}
steps:
  - connect: c1
    args: {owner_id: w1}
    save: {lifetime: lifetime}
  - do: lease.acquire
    on: c1
    as: l1
    args: {route: $R, ttl_ms: 30000}
    ok: {lifetime: $lifetime}
    save: {last: fencing_token}
  - restart_broker: b1
  - event: {of: l1, ev: lease.lost, where: {reason: disconnected}}
  - advance: {s: 31, only: broker} # it grants nothing while the earlier holder may trust its lease
  - advance: {s: 5, only: driver}
  - do: lease.acquire
    on: c1
    as: l2
    args: {route: $R, ttl_ms: 30000}
    ok: {lifetime: {$not: $lifetime}, fencing_token: {$min: {$sum: [$last, 1]}}}
