# yaml-language-server: $schema=../schema.json
id: BASIC-COMMIT-FENCE
title: a fenced commit succeeds only while its lease is held
proves: [X-23]
refuses: [X-23]
codes: [COMMIT_FENCED]
subject: client
time: real
first_level: commit
needs: [kv, lease]
budget_ms: 30000
vars: {K: "kv://$REALM/a/b", L: "lease://$REALM/a/b"}
steps:
  - connect: c1
  - {do: lease.acquire, on: c1, as: l1, args: {route: $L, ttl_ms: 600000}}
  - {do: commit.apply, on: c1, args: {lease: l1, parts: [{kind: put, route: $K, key: "0a", bytes: "01"}]}}
  - {do: lease.release, of: l1}
  - {do: commit.apply, on: c1, args: {lease: l1, parts: [{kind: put, route: $K, key: "0a", bytes: "02"}]}, err: COMMIT_FENCED}
  - {do: kv.get, on: c1, args: {route: $K, key: "0a"}, ok: {bytes: "01"}}
