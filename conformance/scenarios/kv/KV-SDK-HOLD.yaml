# yaml-language-server: $schema=../schema.json
id: KV-SDK-HOLD
title: a held key is kept alive, and goes to the next holder with a higher version when it is released
proves: [K-39]
refuses: [K-39]
codes: [KV_KEY_EXISTS]
transports: [tcp]
subject: client
time: virtual
needs: [kv, kv_control]
small_bodies: "a held value fits one record"
vars: {R: "kv://$REALM/a/b", leader: {route: "kv://$REALM/a/b", key: "0a", bytes: "01", ttl_ms: 30000}}
steps:
  - connect: c1
  - connect: c2
  - {do: kv.hold, on: c1, as: h0, args: {route: $R, key: "0a", ttl_ms: 999}, err: config.invalid}
  - {do: kv.hold, on: c1, as: h0, args: {route: $R, key: "0a", ttl_ms: {$sum: [$bound.kv_hold_ms_max, 1]}}, err: config.invalid}
  - {do: kv.hold, on: c1, as: h1, args: $leader, save: {first: version}}
  - {do: kv.hold, on: c2, as: h2, args: {route: $R, key: "0a", ttl_ms: 30000, wait_ms: 0}, err: KV_KEY_EXISTS}
  - {start: kv.hold, on: c2, as: h2, args: {route: $R, key: "0a", ttl_ms: 30000, wait_ms: 12000}, call: impatient}
  - repeat: {times: 3, steps: [{settle: all}, {advance: {s: 5}}]}
  - {join: impatient, err: KV_KEY_EXISTS}
  - {start: kv.hold, on: c2, as: h2, args: $leader, call: next}
  - repeat: {times: 14, steps: [{settle: all}, {advance: {s: 5}}]}
  - pending: next
  - {do: kv.held, of: h1, ok: {state: held, version: $first}}
  - {do: kv.get_entry, on: c2, args: {route: $R, key: "0a"}, ok: {bytes: "01", version: $first}}
  - {do: kv.release, of: h1}
  - {do: kv.release, of: h1}
  - {do: kv.held, of: h1, ok: {state: released}}
  - {join: next, ok: {version: {$min: {$sum: [$first, 1]}}}}
  # The wait does not count against the new holder.
  - {do: kv.held, of: h2, ok: {state: held, deadline_ms: 27000}}
  - {do: commit.apply, on: c1, args: {parts: [{kind: check, route: $R, key: "0a", version: $first}]}, err: KV_VERSION_CONFLICT}
  - {do: client.close, on: c2}
  - {do: kv.held, of: h2, ok: {state: lost}}
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: {$absent: true}}}
always:
  - events: {of: h1, ev: kv.lost, is: 0}
