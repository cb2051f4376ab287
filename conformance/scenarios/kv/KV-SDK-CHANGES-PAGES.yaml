# yaml-language-server: $schema=../schema.json
id: KV-SDK-CHANGES-PAGES
title: a transaction that exceeds one reply reaches a watch as one item, without a scan
proves: [K-37, K-55]
refuses: [K-55]
transports: [tcp]
subject: client
time: virtual
needs: [kv, kv_control, kv_updates]
small_bodies: "the values must fill replies"
vars: {R: "kv://$REALM/a/b", large: {$repeat: {text: "07", times: 40000}}}
steps:
  - connect: c1
  - {do: kv.put, on: c1, args: {route: $R, key: "0a00", bytes: "01"}}
  - {do: kv.watch_prefix, on: c1, as: s1, args: {route: $R, prefix: "0a"}}
  - {do: sub.read, of: s1, ok: {items: [{changes: {$len: 1}}]}}
  - mark: scanned
  - {start: kv.run, on: c1, as: t, call: update, args: {route: $R}}
  - event: {of: t, ev: kv.body}
  - {do: kv.delete, of: t, args: {key: "0a00"}}
  - each: {in: ["0a01", "0a02", "0a03"], var: k, steps: [{do: kv.put, of: t, args: {key: $k, bytes: $large}}]}
  - {do: kv.finish, of: t}
  - join: update
  - do: sub.read
    of: s1
    ok: {items: [{changes: [{key: "0a00", bytes: {$absent: true}}, {key: "0a01"}, {key: "0a02"}, {key: "0a03", bytes: $large}]}]}
  - count: {link: c1, dir: up, message: kv.scan, since: scanned, is: 0}
  - {do: kv.delete, on: c1, args: {route: $R, key: "0a01"}}
  - {do: sub.read, of: s1, ok: {items: [{changes: [{key: "0a01", bytes: {$absent: true}}]}]}}
