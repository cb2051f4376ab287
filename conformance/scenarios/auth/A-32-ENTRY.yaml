# yaml-language-server: $schema=../schema.json
id: A-32-ENTRY
title: an entry is a pattern and an access behind the last number sign
proves: [A-32, A-33]
refuses: [A-32, A-33]
codes: [LEASE_UNAUTHORIZED]
subject: broker
time: virtual
auth: [token]
auth_reason: it is about tokens
labels: [on, off]
vars:
  n: 0
steps:
  - set: {fill: {$repeat: {text: a, times: {$sum: [$bound.permission_bytes_max, -19]}}}}
  - set: {long: "lease://$fill/*/a#read"}
  - mint: star
    permissions: ["lease://$REALM/q/*"]
  - mint: sharp
    permissions: ["lease://$REALM/q/a#b#read"]
  - mint: deep
    permissions: ["lease://$REALM/q/*#*", "lease://a/b/c/d/e#*", "lease://a#read", "kv://**#write", "queue://a/**/b#*"]
  - mint: access
    permissions: ["lease://**#execute"]
  - mint: none
    permissions: ["lease://**#"]
  - mint: capital
    permissions: ["lease://**#READ"]
  - mint: scheme
    permissions: ["jobs://**#read"]
  - mint: bare
    permissions: ["**#read"]
  - mint: empty
    permissions: [""]
  - mint: word
    permissions: ["lease.read"]
  - mint: segments
    permissions: ["lease://a//b#read"]
  - mint: one_of
    permissions: ["lease://$REALM/q/*#*", "lease://a//b"]
  - mint: foreign
    permissions: ["lease://$REALM/q/*#*", "read:users", "jobs://**#read", "lease.read"]
  - mint: star_in
    permissions: ["lease://a*/b/c#read"]
  - set: {over: {$repeat: {text: a, times: $bound.permission_bytes_max}}}
  - mint: over_long
    permissions: ["lease://$over/*/a#read"]
  - each:
      in: [$star, $deep, $foreign]
      var: token
      steps:
        - set: {n: {$sum: [$n, 1]}}
        - peer: "yes$n"
          token: $token
        - do: lease.acquire
          on: "yes$n"
          args: {route: "lease://$REALM/q/a$n", owner_id: w, ttl: 30}
          ok: {kind: acquired}
        - do: lease.query
          on: "yes$n"
          args: {route: "lease://$REALM/q/a$n"}
          ok: {held: true}
        - do: lease.query
          on: "yes$n"
          args: {route: "lease://$REALM/other/a"}
          err: LEASE_UNAUTHORIZED
  # a pattern that matches nothing grants nothing
  - peer: last
    token: $sharp
  - do: lease.query
    on: last
    args: {route: "lease://$REALM/q/a"}
    err: LEASE_UNAUTHORIZED
  - each:
      in: [$access, $none, $capital, $scheme, $bare, $empty, $word, $segments, $one_of, $star_in, $over_long]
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
