# yaml-language-server: $schema=../schema.json
id: BASIC-INVENTORY-CHANGES
title: a subscription reports a grant and a release
proves: [L-74]
subject: client
time: real
first_level: inventory
needs: [sub]
budget_ms: 30000
vars: {R: "lease://$REALM/a/b"}
steps:
  - connect: c1
  - peer: p
  - {do: sub.open, on: c1, as: s1, args: {selector: "lease://$REALM/a/*"}}
  - {do: lease.acquire, on: p, args: {route: $R, owner_id: other, ttl: 600}, save: {token: fencing_token}}
  - {do: sub.read, of: s1, ok: {items: [{route: $R, held: {owner_id: other}}]}}
  - {do: lease.release, on: p, args: {route: $R, owner_id: other, fencing_token: $token}}
  - {do: sub.read, of: s1, ok: {items: [{route: $R, held: {$absent: true}}]}}
