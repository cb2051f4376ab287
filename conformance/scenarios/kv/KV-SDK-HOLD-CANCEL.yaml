# yaml-language-server: $schema=../schema.json
id: KV-SDK-HOLD-CANCEL
title: a cancelled hold leaves no key, whether it was waiting or had just been granted
proves: [K-39]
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
  - {do: kv.hold, on: c2, as: h2, args: $leader}
  - {start: kv.hold, on: c1, as: h1, args: $leader, call: waiting}
  - settle: all
  - {cancel: waiting, cancelled: true}
  - settle: all
  - {do: kv.release, of: h2}
  - settle: all
  - {do: kv.get, on: c2, args: {route: $R, key: "0a"}, ok: {bytes: {$absent: true}}}
  - mark: again
  - hold: {link: c1, dir: down, message: kv.hold, form: reply, as: granted}
  - {start: kv.hold, on: c1, as: h1, args: $leader, call: late}
  - await: {link: c1, dir: down, message: kv.hold, form: reply, at: read, since: again}
  - {cancel: late, cancelled: true}
  - lift: granted
  - settle: all
  - {do: kv.get, on: c2, args: {route: $R, key: "0a"}, ok: {bytes: {$absent: true}}}
