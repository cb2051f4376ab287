# yaml-language-server: $schema=../schema.json
id: KV-SDK-VERSIONS
title: set and delete_if depend on the version that get_entry returns
proves: [K-35]
refuses: [K-35]
codes: [KV_VERSION_CONFLICT]
transports: [tcp]
subject: client
time: virtual
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - {do: kv.get_entry, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: {$absent: true}, version: {$absent: true}}}
  # Version 0 is a condition, not an unset option.
  - {do: kv.set, on: c1, args: {route: $R, key: "0a", bytes: "01", if_version: 0}, ok: {version: {$min: 1}}, save: {first: version}}
  - do: kv.set
    on: c1
    args: {route: $R, key: "0a", bytes: "02", if_version: 0}
    err: {code: KV_VERSION_CONFLICT, class: KvVersionConflict, retry: never, outcome: rejected, part: {$absent: true}}
  - {do: kv.get_entry, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: "01", version: $first, expires_at_ms: {$absent: true}}}
  - {do: kv.set, on: c1, args: {route: $R, key: "0a", bytes: "", if_version: $first}, ok: {version: {$not: $first}}, save: {second: version}}
  - {do: kv.set, on: c1, args: {route: $R, key: "0a", bytes: "03", if_version: $first}, err: KV_VERSION_CONFLICT}
  - {do: kv.delete_if, on: c1, args: {route: $R, key: "0a", version: $first}, err: KV_VERSION_CONFLICT}
  - {do: kv.delete_if, on: c1, args: {route: $R, key: "0a", version: 0}, err: KV_VERSION_CONFLICT}
  - {do: kv.get_entry, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: "", version: $second}}
  - {do: kv.delete_if, on: c1, args: {route: $R, key: "0a", version: $second}}
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: {$absent: true}}}
  - count: {link: c1, dir: up, message: kv.write, where: {sync: true}, is: 7}
  - {do: kv.set, on: c1, args: {route: $R, key: "0a", buffered: true}, save: {third: version}}
  - {do: kv.set, on: c1, args: {route: $R, key: "0a", buffered: true}, ok: {version: {$not: $third}}, save: {fourth: version}}
  - {do: kv.delete_if, on: c1, args: {route: $R, key: "0a", version: $fourth, buffered: true}}
  - count: {link: c1, dir: up, message: kv.write, where: {sync: false}, is: 3}
  # A version has 64 bits.
  - answer: {link: c1, dir: up, message: kv.write, form: reply, value: {version: "9007199254740993"}}
  - {do: kv.set, on: c1, args: {route: $R, key: "0b"}, ok: {version: "9007199254740993"}}
