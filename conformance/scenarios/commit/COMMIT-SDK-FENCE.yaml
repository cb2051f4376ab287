# yaml-language-server: $schema=../schema.json
id: COMMIT-SDK-FENCE
title: a fenced commit names the grant of a lease, and changes nothing once the grant has ended
proves: [X-23]
refuses: [X-23]
codes: [COMMIT_FENCED]
transports: [tcp]
subject: client
time: virtual
needs: [kv, lease]
vars: {K: "kv://$REALM/a/b", L: "lease://$REALM/a/b"}
steps:
  - {connect: c1, args: {owner_id: w1}}
  - {connect: c2, args: {owner_id: w2}}
  - {do: lease.acquire, on: c1, as: l1, args: {route: $L, ttl_ms: 30000}, save: {token: fencing_token, lifetime: lifetime}}
  - set: {GRANT: {route: $L, fencing_token: $token, lifetime: $lifetime}}
  - {do: commit.apply, on: c1, args: {lease: l1, parts: [{kind: put, route: $K, key: "0a", bytes: "01"}]}}
  - count: {link: c1, dir: up, message: commit.apply, where: {fence: {route: $L, fencing_token: $token}}, is: 1}
  # Any client can name the grant.
  - {do: commit.apply, on: c2, args: {fence: $GRANT, parts: [{kind: put, route: $K, key: "0a", bytes: "02"}]}}
  - do: commit.apply
    on: c2
    args: {fence: {route: $L, fencing_token: $token, lifetime: {$repeat: {text: "5a", times: 16}}}, parts: [{kind: delete, route: $K, key: "0a"}]}
    err: {code: COMMIT_FENCED, class: LeaseFenced, outcome: rejected, part: {$absent: true}}
  - {do: lease.release, of: l1}
  - {do: commit.apply, on: c1, args: {lease: l1, parts: [{kind: delete, route: $K, key: "0a"}]}, err: COMMIT_FENCED}
  - {do: lease.acquire, on: c2, as: l2, args: {route: $L, ttl_ms: 30000}}
  - {do: commit.apply, on: c2, args: {fence: $GRANT, parts: [{kind: delete, route: $K, key: "0a"}]}, err: COMMIT_FENCED}
  - {do: kv.get, on: c1, args: {route: $K, key: "0a"}, ok: {bytes: "02"}}
  - {do: commit.apply, on: c2, args: {lease: l2, parts: [{kind: delete, route: $K, key: "0a"}]}}
