# yaml-language-server: $schema=../schema.json
id: TOKEN-REFRESH
title: a client whose JWTs expire every minute keeps its session and its lease for five minutes, although its token source fails once
proves: [A-63]
subject: client
time: virtual
needs: [lease, tokens]
auth: [token]
auth_reason: it is about tokens
vars: {R: "lease://$REALM/jobs/a"}
steps:
  # Each JWT lasts a minute longer than the one before.
  - {mint: t1, expires_in_ms: 60000}
  - {mint: t2, expires_in_ms: 120000}
  - {mint: t3, expires_in_ms: 180000}
  - {mint: t4, expires_in_ms: 240000}
  - {mint: t5, expires_in_ms: 300000}
  - {mint: t6, expires_in_ms: 600000}
  - connect: c1
    args: {owner_id: w1, tokens: [$t1, {error: no network}, $t2, $t3, $t4, $t5, $t6]}
  - {do: lease.acquire, on: c1, as: l1, args: {route: $R, ttl_ms: 60000}}
  - repeat: {times: 61, steps: [{advance: {s: 5}}, {settle: all}]}
  - count: {link: c1, dir: up, message: session.connect, is: 1}
  # One advance can bring several requests, and a quick client answers each.
  - count: {link: c1, dir: up, message: session.new_token, where: {token: $t6}, min: 1}
  - {broker_holds: b1, is: [{route: $R, owner_id: w1}]}
