# yaml-language-server: $schema=../schema.json
id: KV-SDK-HOLD-UPDATE
title: a holder changes its value and keeps its token, and a key that becomes permanent is an event
proves: [K-39]
refuses: [K-39]
codes: [KV_HOLD_LOST]
transports: [tcp]
subject: client
time: virtual
needs: [kv, kv_control, kv_updates]
small_bodies: "a held value fits one record"
vars: {R: "kv://$REALM/a/b", leader: {route: "kv://$REALM/a/b", key: "0a", bytes: "01", ttl_ms: 30000}}
steps:
  - {connect: c1, args: {events: true}}
  - {connect: c2, args: {events: true}}
  - {do: kv.hold, on: c1, as: h1, args: $leader, save: {token: version}}
  - {start: kv.hold, on: c2, as: h2, args: $leader, call: next}
  - {do: kv.set_value, of: h1, args: {bytes: "02"}}
  - {do: kv.held, of: h1, ok: {state: held, version: $token}}
  - {do: kv.get_entry, on: c2, args: {route: $R, key: "0a"}, ok: {bytes: "02", version: {$min: {$sum: [$token, 1]}}}}
  - {do: commit.apply, on: c1, args: {parts: [{kind: check, route: $R, key: "0a", version: $token}]}}
  - {do: kv.release, of: h1}
  - join: next
  - {do: kv.set_value, of: h1, args: {bytes: "03"}, err: handle.stale}

  - {start: kv.hold, on: c1, as: h3, args: $leader, call: blocked}
  - settle: all
  - {do: kv.put, on: c2, args: {route: $R, key: "0a", bytes: "04"}}
  - event: {of: c2, ev: client.event, where: {name: fitz.kv.key_permanent}}
  - event: {of: c1, ev: client.event, where: {name: fitz.kv.key_permanent}}
  - {do: kv.set_value, of: h2, args: {bytes: "05"}, err: KV_HOLD_LOST}
  - {do: kv.held, of: h2, ok: {state: lost}}
  - {do: kv.delete, on: c2, args: {route: $R, key: "0a"}}
  - join: blocked
