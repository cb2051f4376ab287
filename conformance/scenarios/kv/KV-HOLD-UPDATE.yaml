# yaml-language-server: $schema=../schema.json
id: KV-HOLD-UPDATE
title: a holder's write keeps its hold, and a write that makes the key permanent is reported
proves: [K-64, K-65]
refuses: [K-64, K-65]
codes: [KV_HOLD_LOST, KV_KEY_EXISTS]
subject: broker
time: virtual
vars: {R: "kv://$REALM/a/k", A: "0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a0a", B: "0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b"}
steps:
  - {peer: p1, capabilities: [lifecycle, one_request, kv_control, kv_updates]}
  - {peer: p2, capabilities: [lifecycle, one_request, kv_control, kv_updates]}
  - {do: kv.hold, on: p1, args: {route: $R, key: leader, value: a, holder: $A, ttl: 1000, wait: 0}}
  - {do: kv.write, on: p2, args: {route: $R, key: leader, value: b, verb: put, sync: true, wait: 0, holder: $B}, err: KV_HOLD_LOST}
  - {do: kv.write, on: p1, args: {route: $R, key: leader, value: ready, verb: put, sync: true, wait: 0, holder: $A}, save: {changed: version}}
  - {do: kv.extend, on: p1, args: {route: $R, key: leader, holder: $A}}
  - {do: kv.read, on: p2, args: {route: $R, key: leader}, ok: {row: {value: ready, version: $changed}}}

  - {start: kv.hold, on: p2, args: {route: $R, key: leader, value: b, holder: $B, ttl: 1000, wait: 5000}, call: next}
  - settle: all
  - {do: kv.write, on: p1, args: {route: $R, key: leader, value: plain, verb: put, sync: true, wait: 0}}
  - {expect: p1, message: kv.permanent, where: {concrete_route: $R, key: leader}}
  - {expect: p2, message: kv.permanent, where: {concrete_route: $R, key: leader}}
  - advance: {ms: 5010}
  - {join: next, err: KV_KEY_EXISTS}
