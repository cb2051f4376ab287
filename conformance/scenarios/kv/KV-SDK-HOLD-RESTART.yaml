# yaml-language-server: $schema=../schema.json
id: KV-SDK-HOLD-RESTART
title: a held key outlasts a lost reply, a lost session and a restart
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
  - drop: {link: c1, dir: down, message: kv.hold}
  - {start: kv.hold, on: c1, as: h1, args: $leader, call: holding}
  - await: {link: c1, dir: down, message: kv.hold, at: read, save: {first: version}}
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - advance: {s: 1}
  - {join: holding, ok: {version: $first}}
  - settle: all
  - restart_broker: b1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 500}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 3}}
  - settle: all
  - repeat: {times: 8, steps: [{settle: all}, {advance: {s: 5}}]}
  - {do: kv.held, of: h1, ok: {state: held, version: $first}}
  - {do: kv.get_entry, on: c1, args: {route: $R, key: "0a"}, ok: {version: $first}}
  # A release is resent too.
  - drop: {link: c1, dir: up, message: kv.release}
  - {start: kv.release, of: h1, call: releasing}
  - await: {link: c1, dir: up, message: kv.release, at: read}
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 4}}
  - settle: all
  - advance: {s: 1}
  - join: releasing
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: {$absent: true}}}
always:
  - events: {of: h1, ev: kv.lost, is: 0}
