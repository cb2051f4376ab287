# yaml-language-server: $schema=../schema.json
id: BASIC-KV-VERSIONS
title: a conditional write succeeds only with the current version
proves: [K-35]
refuses: [K-35]
codes: [KV_VERSION_CONFLICT]
subject: client
time: real
first_level: kv
needs: [kv]
budget_ms: 30000
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - {do: kv.set, on: c1, args: {route: $R, key: "0a", bytes: "01", if_version: 0}, save: {first: version}}
  - {do: kv.set, on: c1, args: {route: $R, key: "0a", bytes: "02", if_version: 0}, err: KV_VERSION_CONFLICT}
  - {do: kv.set, on: c1, args: {route: $R, key: "0a", bytes: "03", if_version: $first}, save: {second: version}}
  - {do: kv.delete_if, on: c1, args: {route: $R, key: "0a", version: $first}, err: KV_VERSION_CONFLICT}
  - {do: kv.get_entry, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: "03", version: $second}}
  - {do: kv.delete_if, on: c1, args: {route: $R, key: "0a", version: $second}}
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: {$absent: true}}}
