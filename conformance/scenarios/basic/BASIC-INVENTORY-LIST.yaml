# yaml-language-server: $schema=../schema.json
id: BASIC-INVENTORY-LIST
title: a listing returns the leases of all its pages in order
proves: [L-51, L-59]
subject: client
time: real
first_level: inventory
needs: [list]
budget_ms: 30000
vars: {R: "lease://$REALM/a"}
steps:
  - connect: c1
  - peer: p
  - each: {in: [c, a, b], var: leaf, steps: [{do: lease.acquire, on: p, args: {route: $R/$leaf, owner_id: w$leaf, ttl: 600}}]}
  - {do: list.open, on: c1, as: all, args: {selector: "$R/*", page_size: 2}}
  - {do: list.collect, of: all, ok: {items: [{route: $R/a, owner_id: wa}, {route: $R/b, owner_id: wb}, {route: $R/c, owner_id: wc}]}}
