# yaml-language-server: $schema=../schema.json
id: A-25-NESTED
title: a claim name with dots is looked up literally first, then as a path
proves: [A-25]
codes: [LEASE_UNAUTHORIZED]
subject: broker
time: virtual
auth: [token]
auth_reason: it is about tokens
labels: [on]
broker: {settings: {role_claim: realm_access.roles}}
vars:
  W: "lease://$REALM/q/*#write"
  D: "lease://$REALM/q/*#read"
steps:
  - mint: nested
    without: [permissions]
    claims: {realm_access: {roles: [offline_access, $W]}}
  - mint: literal
    without: [permissions]
    claims: {realm_access.roles: [$D], realm_access: {roles: [$W]}}
  - peer: nested
    token: $nested
  - {do: lease.acquire, on: nested, args: {route: "lease://$REALM/q/a", owner_id: w, ttl: 30}, ok: {kind: acquired}}
  - peer: literal
    token: $literal
  - {do: lease.query, on: literal, args: {route: "lease://$REALM/q/a"}, ok: {held: true}}
  - {do: lease.acquire, on: literal, args: {route: "lease://$REALM/q/b", owner_id: w, ttl: 30}, err: LEASE_UNAUTHORIZED}
