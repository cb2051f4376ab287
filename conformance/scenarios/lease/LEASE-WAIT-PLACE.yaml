# yaml-language-server: $schema=../schema.json
id: LEASE-WAIT-PLACE
title: a waiter that asks again after the longest wait is served before one that came later
proves: [L-37]
refuses: [L-32]
codes: [LEASE_TIMEOUT]
subject: broker
time: virtual
broker: {settings: {limits: {session_idle_ms: 3600000}}}
vars: {R: "lease://$REALM/renderers/a"}
steps:
  - peer: p1
  - peer: p2
  - peer: p3
  - {do: lease.acquire, on: p1, args: {route: $R, owner_id: w1, ttl: 600}, save: {token: fencing_token}}
  - {start: lease.acquire, on: p2, args: {route: $R, owner_id: w2, ttl: 60, wait: $bound.lease_wait_secs_max}, call: first}
  - {join: first, ok: {kind: queued}, save: {reserved: fencing_token}}
  - advance: {s: 20}
  - {start: lease.acquire, on: p3, args: {route: $R, owner_id: w3, ttl: 60, wait: $bound.lease_wait_secs_max}, call: later}
  - {join: later, ok: {kind: queued}}
  - advance: {s: 11}
  - {join: first, err: LEASE_TIMEOUT}
  - {start: lease.acquire, on: p2, args: {route: $R, owner_id: w2, ttl: 60, wait: 10}, call: again}
  - {join: again, ok: {kind: queued, fencing_token: $reserved}}
  - {do: lease.release, on: p1, args: {route: $R, owner_id: w1, fencing_token: $token}}
  - {join: again, ok: {kind: acquired, fencing_token: $reserved}}
  - {do: lease.release, on: p2, args: {route: $R, owner_id: w2, fencing_token: $reserved}}
  - {join: later, ok: {kind: acquired}}
