# yaml-language-server: $schema=../schema.json
id: BASIC-SESSION-REPLIES
title: replies that arrive out of order reach their own callers
proves: [W-44]
subject: client
time: real
first_level: session
needs: [lease, labels]
budget_ms: 30000
vars: {A: "lease://$REALM/a/held", B: "lease://$REALM/a/free"}
steps:
  - connect: c1
  - peer: p
  - {do: lease.acquire, on: p, args: {route: $A, owner_id: other, ttl: 600}}
  - hold_alone: {link: c1, dir: down, message: lease.query, as: late}
  - {start: lease.query, on: c1, call: first, args: {route: $A}}
  - await: {link: c1, dir: down, message: lease.query, at: read}
  - {start: lease.query, on: c1, call: second, args: {route: $B}}
  - await: {link: c1, dir: down, message: lease.query, where: {held: false}}
  - release: late
  - {join: first, ok: {held: true, owner_id: other}}
  - {join: second, ok: {held: false}}
