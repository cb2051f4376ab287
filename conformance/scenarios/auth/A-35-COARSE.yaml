# yaml-language-server: $schema=../schema.json
id: A-35-COARSE
title: scopes may be coarse, with a prefix or without
proves: [A-35]
refuses: [A-35]
codes: [LEASE_UNAUTHORIZED]
subject: broker
time: virtual
auth: [token]
auth_reason: it is about tokens
labels: [on, off]
broker: {settings: {scope_prefixes: ["https://fitz.example"]}}
vars:
  n: 0
steps:
  - mint: read
    without: [permissions]
    claims: {scope: "openid lease.read"}
  - mint: both
    without: [permissions]
    claims: {scp: [lease.read, api/lease.write, other.thing]}
  - mint: prefix
    without: [permissions]
    claims: {scp: "api/lease.read"}
  - mint: url
    without: [permissions]
    claims: {scope: "https://fitz.example/lease.read https://other.example/lease.write"}
  - mint: other_url
    without: [permissions]
    claims: {scope: "https://other.example/lease.read"}
  - mint: kv
    without: [permissions]
    claims: {scope: "kv.read schedule.write"}
  - mint: roles
    without: [permissions]
    claims: {roles: [lease.read]}
  - mint: top
    permissions: [lease.read]
  - mint: twice
    without: [permissions]
    claims: {scope: "a/b/lease.read"}
  - mint: star
    without: [permissions]
    claims: {scope: "lease.*"}
  - mint: unknown
    without: [permissions]
    claims: {scope: "jobs.read"}
  - each:
      in: [$read, $prefix, $url]
      var: token
      steps:
        - set: {n: {$sum: [$n, 1]}}
        - peer: "yes$n"
          token: $token
        - {do: lease.list, on: "yes$n", args: {selector: "lease://**", limit: 1}}
        - {do: lease.query, on: "yes$n", args: {route: "lease://$REALM/q/a"}, ok: {held: false}}
        - {do: lease.acquire, on: "yes$n", args: {route: "lease://$REALM/q/a", owner_id: w, ttl: 30}, err: LEASE_UNAUTHORIZED}
  - peer: both
    token: $both
  - {do: lease.acquire, on: both, args: {route: "lease://$REALM/q/a", owner_id: w, ttl: 30}, ok: {kind: acquired}}
  - {do: lease.query, on: both, args: {route: "lease://$REALM/q/a"}, ok: {held: true}}
  - peer: elsewhere
    token: $kv
  - {do: lease.query, on: elsewhere, args: {route: "lease://$REALM/q/a"}, err: LEASE_UNAUTHORIZED}
  - each:
      in: [$roles, $top, $twice, $star, $unknown, $other_url]
      var: token
      steps:
        - set: {n: {$sum: [$n, 1]}}
        - peer: "no$n"
          greet: false
        - send: "no$n"
          records: [{message: session.connect, value: {token: $token}}, {message: lease.query, value: {route: "lease://$REALM/q/a"}}]
        - closed: "no$n"
          reason: connect_failed
        - count: {peer: "no$n", dir: down, is: 0}
