# yaml-language-server: $schema=../schema.json
id: KV-SDK-HOLD-LOST
title: a holder is told before its time is over, and when another client has written the key
proves: [K-39]
refuses: [K-39]
codes: [KV_HOLD_LOST]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [kv, kv_control]
small_bodies: "a held value fits one record"
vars: {R: "kv://$REALM/a/b", leader: {route: "kv://$REALM/a/b", key: "0a", bytes: "01", ttl_ms: 30000}}
steps:
  - connect: c1
  - connect: c2
  - drop: {link: c1, dir: up, message: kv.extend, times: 0, as: silence}
  - {do: kv.hold, on: c1, as: h1, args: $leader}
  - repeat: {times: 5, steps: [{settle: all}, {advance: {s: 5}}]}
  - advance: {ms: 1999}
  - settle: all
  - {do: kv.held, of: h1, ok: {state: held}}
  - advance: {ms: 1}
  - event: {of: h1, ev: kv.lost, where: {code: kv.hold_lost}}
  - {do: kv.held, of: h1, ok: {state: lost, why: {code: kv.hold_lost}}}
  # The program has the margin to stop, so the key is still there.
  - advance: {ms: 2900}
  - {do: kv.get, on: c2, args: {route: $R, key: "0a"}, ok: {bytes: "01"}}
  - advance: {ms: 200}
  - settle: all
  - {do: kv.get, on: c2, args: {route: $R, key: "0a"}, ok: {bytes: {$absent: true}}}
  - {do: kv.release, of: h1, err: KV_HOLD_LOST}
  - {do: kv.hold, on: c2, as: h2, args: $leader}
  - {do: kv.put, on: c1, args: {route: $R, key: "0a", bytes: "02"}}
  - repeat: {times: 3, steps: [{settle: all}, {advance: {s: 5}}]}
  - event: {of: h2, ev: kv.lost, where: {code: kv.hold_lost}}
  - {do: kv.release, of: h2, err: KV_HOLD_LOST}
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: "02"}}
