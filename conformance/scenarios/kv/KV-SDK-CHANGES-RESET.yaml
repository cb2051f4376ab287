# yaml-language-server: $schema=../schema.json
id: KV-SDK-CHANGES-RESET
title: after a reset a watch scans and yields only the differences, and a permanent error ends it
proves: [K-37]
refuses: [K-37]
codes: [KV_BUSY, KV_UNAUTHORIZED]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [kv, kv_control]
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - each: {in: ["0a01", "0a02", "0a03"], var: k, steps: [{do: kv.put, on: c1, args: {route: $R, key: $k, bytes: "01"}}]}
  - answer: {link: c1, dir: up, message: kv.changes, form: refusal, value: {code: KV_BUSY, message: full}}
  - {do: kv.watch_prefix, on: c1, as: s1, args: {route: $R, prefix: "0a"}}
  - settle: all
  - advance: {s: 1}
  - {do: sub.read, of: s1, ok: {items: [{changes: {$len: 3}}]}}
  - {start: kv.run, on: c1, as: t, call: update, args: {route: $R}}
  - event: {of: t, ev: kv.body}
  - {do: kv.delete_range, of: t, args: {start: "0a02", end: "0a03"}}
  - {do: kv.finish, of: t}
  - join: update
  - {do: sub.read, of: s1, ok: {items: [{changes: [{key: "0a02", bytes: {$absent: true}}]}]}}
  - settle: all
  - restart_broker: b1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {do: kv.put, on: c1, args: {route: $R, key: "0a03", bytes: "02"}}
  - advance: {s: 1}
  - {do: sub.read, of: s1, ok: {items: [{changes: [{key: "0a03", bytes: "02"}]}]}}
  - settle: all
  - answer: {link: c1, dir: up, message: kv.changes, form: refusal, value: {code: KV_UNAUTHORIZED, message: denied}}
  - {do: kv.delete, on: c1, args: {route: $R, key: "0a01"}}
  - {do: sub.read, of: s1, ok: {items: [{changes: [{key: "0a01"}]}]}}
  - {do: sub.read, of: s1, err: KV_UNAUTHORIZED}
