# yaml-language-server: $schema=../schema.json
id: COMMIT-FENCE
title: a commit with a fence takes effect only while that grant is held
proves: [X-06]
refuses: [X-06]
codes: [COMMIT_FENCED]
subject: broker
time: real
vars: {K: "kv://$REALM/a/k", L: "lease://$REALM/a/l"}
steps:
  - {peer: p1, save: {life: lifecycle.broker_lifetime_id}}
  - {do: lease.acquire, on: p1, args: {route: $L, owner_id: me, ttl: 60}, save: {first: fencing_token}}
  - do: commit.apply
    on: p1
    args: {parts: [{$variant: put, route: $K, key: a, value: held}], fence: {route: $L, fencing_token: $first, broker_lifetime_id: $life}, wait: 0}
  - do: commit.apply
    on: p1
    args:
      parts: [{$variant: put, route: $K, key: a, value: earlier}]
      fence: {route: $L, fencing_token: $first, broker_lifetime_id: "0123456789abcdef0123456789abcdef"}
      wait: 0
    err: COMMIT_FENCED
  - {do: lease.release, on: p1, args: {route: $L, owner_id: me, fencing_token: $first}}
  - {do: lease.acquire, on: p1, args: {route: $L, owner_id: me, ttl: 60}}
  - do: commit.apply
    on: p1
    args: {parts: [{$variant: put, route: $K, key: a, value: former}], fence: {route: $L, fencing_token: $first, broker_lifetime_id: $life}, wait: 0}
    err: COMMIT_FENCED
  - {do: kv.read, on: p1, args: {route: $K, key: a}, ok: {row: {value: held}}}
