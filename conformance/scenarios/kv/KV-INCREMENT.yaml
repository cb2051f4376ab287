# yaml-language-server: $schema=../schema.json
id: KV-INCREMENT
title: a number is incremented alone or in a commit, keys are read together, and a transaction's key expires
proves: [K-52, K-53, K-54]
refuses: [K-52, K-53, K-54]
codes: [KV_NOT_AN_INTEGER, KV_WRITE_IN_READONLY, KV_TRANSACTION_NOT_FOUND]
subject: broker
time: virtual
vars: {R: "kv://$REALM/a/k"}
steps:
  - {peer: p1, capabilities: [lifecycle, one_request, commits, kv_control]}
  - {do: kv.increment, on: p1, args: {route: $R, key: count, amount: 5, ttl: 1000}, ok: {value: 5}}
  - {do: kv.increment, on: p1, args: {route: $R, key: count, amount: -7, ttl: 60000}, ok: {value: -2}}
  - do: commit.apply
    on: p1
    args: {parts: [{$variant: increment, route: $R, key: count, amount: 12}], wait: 0}
    ok: {verdict: {$variant: committed, results: [10]}}

  - {do: kv.begin_wait, on: p1, args: {route: $R, wait: 0}, save: {t: tx}}
  - {do: kv.put, on: p1, args: {tx: $t, route: $R, key: text, value: x, ttl: 1000}}
  - advance: {ms: 500}
  - {do: kv.commit, on: p1, args: {tx: $t, route: $R}}
  - {do: kv.increment, on: p1, args: {route: $R, key: text, amount: 1}, err: KV_NOT_AN_INTEGER}
  - do: commit.apply
    on: p1
    args: {parts: [{$variant: increment, route: $R, key: count, amount: 1}, {$variant: increment, route: $R, key: text, amount: 1}], wait: 0}
    ok: {verdict: {$variant: rejected, part: 1, code: KV_NOT_AN_INTEGER}}
  - {do: kv.get_many, on: p1, args: {route: $R, keys: [{key: text}], tx: $t}, err: KV_TRANSACTION_NOT_FOUND}
  - do: kv.get_many
    on: p1
    args: {route: $R, keys: [{key: text}, {key: none}, {key: count}]}
    ok: {entries: [{value: x}, {version: 0}, {value: "10"}]}
  - advance: {ms: 510}
  - {do: kv.get_many, on: p1, args: {route: $R, keys: [{key: text}, {key: count}]}, ok: {entries: [{value: x}, {version: 0}]}}
  - advance: {ms: 500}
  - {do: kv.get_many, on: p1, args: {route: $R, keys: [{key: text}]}, ok: {entries: [{version: 0}]}}
  - {do: kv.begin, on: p1, args: {route: $R, mode: read_only}, save: {t: tx}}
  - {do: kv.put, on: p1, args: {tx: $t, route: $R, key: text, value: x, ttl: 1000}, err: KV_WRITE_IN_READONLY}
  - {do: kv.get_many, on: p1, args: {route: $R, keys: [{key: text}], tx: $t}, ok: {entries: [{version: 0}]}}
