# yaml-language-server: $schema=../schema.json
id: BASIC-SESSION-LOST
title: a request whose connection ends before the reply fails with an unknown outcome
proves: [W-35]
subject: client
time: real
first_level: session
needs: [lease]
budget_ms: 30000
vars: {R: "lease://$REALM/a/b"}
steps:
  - connect: c1
  - drop: {link: c1, dir: down, message: lease.acquire}
  - {start: lease.try_acquire, on: c1, as: l1, call: lost, args: {route: $R, ttl_ms: 600000}}
  - await: {link: c1, dir: down, message: lease.acquire, at: read}
  - cut: c1
  - {join: lost, err: {code: conn.lost, outcome: unknown}}
