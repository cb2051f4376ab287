# yaml-language-server: $schema=../schema.json
id: A-62-REFRESH
title: a new JWT keeps a session and its lease, but cannot change its family or subject or take permissions away
proves: [A-61, A-62]
refuses: [A-62]
codes: [KV_UNAUTHORIZED]
subject: broker
time: virtual
auth: [token]
auth_reason: it is about tokens
labels: [on]
broker: {settings: {limits: {session_idle_ms: 300000}}}
vars: {R: "lease://$REALM/q/a", K: "kv://$REALM/q/a"}
steps:
  - {mint: first, expires_in_ms: 20000, permissions: ["lease://$REALM/**"]}
  - {mint: wider, expires_in_ms: 60000, permissions: ["lease://**", "kv://**"]}
  - {mint: narrower, permissions: ["lease://**", "kv://**#read"]}
  - {mint: stranger, claims: {sub: another}}
  - {mint: neighbour, family: ops}
  - {mint: forged, secret: another}
  - {peer: p1, token: $first, capabilities: [lifecycle, token_refresh]}
  - {do: lease.acquire, on: p1, args: {route: $R, owner_id: w1, ttl: 300}, ok: {kind: acquired}}
  - {send: p1, message: session.new_token, value: {token: $wider}}   # nobody has asked for it
  - {do: kv.begin, on: p1, args: {route: $K, mode: read_only}, err: KV_UNAUTHORIZED}
  - advance: {s: 10}
  - {expect: p1, message: session.token_needed, where: {reason: ""}}
  - each:
      in:
        - {token: $stranger, reason: {$contains: subject}}
        - {token: $neighbour, reason: {$contains: family}}
        - {token: $forged, reason: token not accepted}
        - {token: $first, reason: {$contains: about to expire}}
      var: row
      steps:
        - {send: p1, message: session.new_token, value: {token: $row.token}}
        - {do: kv.begin, on: p1, args: {route: $K, mode: read_only}, err: KV_UNAUTHORIZED}
        - advance: {s: 2}
        - {expect: p1, message: session.token_needed, where: {reason: $row.reason}}
  - {send: p1, message: session.new_token, value: {token: $wider}}
  - {do: kv.begin, on: p1, args: {route: $K, mode: read_only}}
  - advance: {s: 20}
  - count: {peer: p1, dir: down, message: session.token_needed, is: 5}
  - {broker_holds: b1, is: [{route: $R, owner_id: w1}]}
  - advance: {s: 1}
  - {expect: p1, message: session.token_needed, where: {reason: ""}}
  - {send: p1, message: session.new_token, value: {token: $narrower}}
  - {expect: p1, message: session.token_needed, where: {reason: {$contains: lacks a permission}}}
  - {closed: p1, reason: access_withdrawn}
