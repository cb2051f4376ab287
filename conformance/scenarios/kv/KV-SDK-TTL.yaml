# yaml-language-server: $schema=../schema.json
id: KV-SDK-TTL
title: set gives a key a time to live, and get_entry returns when it ends
proves: [K-35]
refuses: [K-35]
transports: [tcp]
subject: client
time: virtual
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - {do: kv.set, on: c1, args: {route: $R, key: "0a", bytes: "01", ttl_ms: 1500}}
  - {do: kv.set, on: c1, args: {route: $R, key: "0b", bytes: "02", ttl_ms: 1500}}
  - count: {link: c1, dir: up, message: kv.write, where: {ttl: 1500}, is: 2}
  # The broker's clock starts at 2030-01-01T00:00:00Z.
  - {do: kv.get_entry, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: "01", expires_at_ms: 1893456001500}}
  - {do: kv.set, on: c1, args: {route: $R, key: "0b", bytes: "03", ttl_ms: 0}}
  - advance: {ms: 1499}
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: "01"}}
  - advance: {ms: 2}
  - {do: kv.get_entry, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: {$absent: true}}}
  - {do: kv.get_entry, on: c1, args: {route: $R, key: "0b"}, ok: {bytes: "03", expires_at_ms: {$absent: true}}}
  - {do: kv.set, on: c1, args: {route: $R, key: "0a", ttl_ms: {$sum: [$bound.kv_ttl_ms_max, 1000]}}, err: config.invalid}
  - count: {link: c1, dir: up, message: kv.write, is: 3}
