# yaml-language-server: $schema=../schema.json
id: KV-ONE-REQUEST
title: a key is read and written in one request, with a version that never repeats, conditions and a time to live
proves: [K-40, K-41, K-42, K-43, K-44]
refuses: [K-40, K-41, K-42, K-43, K-44]
codes: [KV_VERSION_CONFLICT, KV_KEY_EXISTS, KV_INVALID_ROUTE]
subject: broker
time: virtual
vars: {R: "kv://$REALM/a/k"}
steps:
  - peer: p1
  - {do: kv.read, on: p1, args: {route: "kv://$REALM/a/*", key: a}, err: KV_INVALID_ROUTE}
  - {do: kv.write, on: p1, args: {route: $R, key: a, value: x, verb: remove, sync: true, wait: 0}, err: KV_INVALID_ROUTE}
  - {do: kv.write, on: p1, args: {route: $R, key: a, value: x, verb: insert, sync: true, wait: 0}, save: {first: version}}
  - {do: kv.write, on: p1, args: {route: $R, key: a, value: z, verb: insert, sync: true, wait: 0}, err: KV_KEY_EXISTS}
  - {do: kv.write, on: p1, args: {route: $R, key: a, value: z, verb: put, sync: true, wait: 0, if_version: 0}, err: KV_VERSION_CONFLICT}
  - {do: kv.read, on: p1, args: {route: $R, key: a}, ok: {row: {value: x, version: $first}}}
  - {do: kv.write, on: p1, args: {route: $R, key: a, value: "", verb: remove, sync: true, wait: 0, if_version: $first}, ok: {version: 0}}
  - {do: kv.write, on: p1, args: {route: $R, key: a, value: z, verb: put, sync: true, wait: 0, if_version: 0, ttl: 1000}, save: {second: version}}
  - {do: kv.write, on: p1, args: {route: $R, key: a, value: x, verb: put, sync: true, wait: 0, if_version: $first}, err: KV_VERSION_CONFLICT}
  - {do: kv.subscribe, on: p1, args: {pattern: $R}}
  - advance: {ms: 990}
  - {do: kv.read, on: p1, args: {route: $R, key: a}, ok: {row: {value: z, version: $second}}}
  - advance: {ms: 20}
  - {expect: p1, message: kv.notify, where: {concrete_route: $R, mutation_count: 1}}
  - {do: kv.write, on: p1, args: {route: $R, key: a, value: x, verb: put, sync: true, wait: 0, if_version: $second}, err: KV_VERSION_CONFLICT}
  - {do: kv.write, on: p1, args: {route: $R, key: a, value: x, verb: insert, sync: true, wait: 0}}
