# yaml-language-server: $schema=../schema.json
id: BASIC-LEASE-HANDOVER
title: two clients hold a lease in turn, and the second gets a greater fencing token
proves: [L-20, L-40]
subject: client
time: real
first_level: lease
needs: [lease]
budget_ms: 30000
vars: {R: "lease://$REALM/a/b"}
steps:
  - {connect: c1, args: {owner_id: w1}}
  - {connect: c2, args: {owner_id: wörker 2}}
  - {do: lease.acquire, on: c1, as: l1, args: {route: $R, ttl_ms: 600000}, save: {token: fencing_token}}
  - {do: lease.try_acquire, on: c2, as: l2, args: {route: $R, ttl_ms: 600000}, ok: {acquired: false}}
  - {do: lease.release, of: l1}
  - {do: lease.try_acquire, on: c2, as: l3, args: {route: $R, ttl_ms: 600000}, ok: {acquired: true, fencing_token: {$min: {$sum: [$token, 1]}}}}
  - {do: lease.query, on: c1, args: {route: $R}, ok: {held: true, owner_id: wörker 2}}
