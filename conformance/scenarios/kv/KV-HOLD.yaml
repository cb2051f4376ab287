# yaml-language-server: $schema=../schema.json
id: KV-HOLD
title: a held key lasts while it is extended, and passes to the next holder when it expires or is released
proves: [K-60, K-61, K-62, K-63]
refuses: [K-60, K-61, K-62, K-63]
codes: [KV_KEY_EXISTS, KV_HOLD_LOST]
subject: broker
time: virtual
vars: {R: "kv://$REALM/a/k", A: "0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a", B: "0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b"}
steps:
  - {peer: p1, capabilities: [lifecycle, one_request, kv_control]}
  - {peer: p2, capabilities: [lifecycle, one_request, kv_control]}
  - {do: kv.hold, on: p1, args: {route: $R, key: leader, value: a, holder: $A, ttl: 1000, wait: 0}, save: {first: version}}
  - {do: kv.hold, on: p2, args: {route: $R, key: leader, value: a, holder: $A, ttl: 1000, wait: 0}, ok: {version: $first}}
  - {do: kv.hold, on: p2, args: {route: $R, key: leader, value: b, holder: $B, ttl: 1000, wait: 0}, err: KV_KEY_EXISTS}
  - {do: kv.extend, on: p2, args: {route: $R, key: leader, holder: $B}, err: KV_HOLD_LOST}
  - {do: kv.release, on: p2, args: {route: $R, key: leader, holder: $B, wait: 0}, ok: {released: false}}

  - {start: kv.hold, on: p2, args: {route: $R, key: leader, value: b, holder: $B, ttl: 1000, wait: 5000}, call: next}
  - settle: all
  - advance: {ms: 900}
  - {do: kv.extend, on: p1, args: {route: $R, key: leader, holder: $A}}
  - advance: {ms: 900}
  - {do: kv.read, on: p1, args: {route: $R, key: leader}, ok: {row: {value: a, version: $first}}}
  - advance: {ms: 110}
  - {join: next, save: {second: version}}
  - {do: kv.extend, on: p1, args: {route: $R, key: leader, holder: $A}, err: KV_HOLD_LOST}
  - {do: kv.read, on: p1, args: {route: $R, key: leader}, ok: {row: {value: b, version: $second}}}

  - {do: kv.release, on: p2, args: {route: $R, key: leader, holder: $B, wait: 0}, ok: {released: true}}
  - {do: kv.hold, on: p1, args: {route: $R, key: leader, value: a, holder: $A, ttl: 1000, wait: 0}}
  - {do: kv.write, on: p2, args: {route: $R, key: leader, value: plain, verb: put, sync: true, wait: 0}}
  - {do: kv.extend, on: p1, args: {route: $R, key: leader, holder: $A}, err: KV_HOLD_LOST}
  - advance: {ms: 2000}
  - {do: kv.read, on: p1, args: {route: $R, key: leader}, ok: {row: {value: plain}}}
