# yaml-language-server: $schema=../schema.json
id: BASIC-SESSION-RECONNECT
title: a client reports its lease as lost with the connection, and reconnects
proves: [W-35, L-96]
subject: client
time: real
first_level: session
needs: [lease]
budget_ms: 30000
vars: {R: "lease://$REALM/a/b"}
steps:
  - connect: c1
  - {do: lease.acquire, on: c1, as: l1, args: {route: $R, ttl_ms: 600000}}
  - cut: c1
  - event: {of: l1, ev: lease.lost}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - {do: lease.try_acquire, on: c1, as: l2, args: {route: "${R}2", ttl_ms: 600000}, ok: {acquired: true}}
