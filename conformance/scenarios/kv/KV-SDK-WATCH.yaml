# yaml-language-server: $schema=../schema.json
id: KV-SDK-WATCH
title: a watch has a hint for every commit, and comes back with a gap
proves: [K-34]
refuses: [K-34]
codes: [KV_UNAUTHORIZED]
subject: client
time: virtual
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - {do: kv.watch, on: c1, as: s0, args: {selector: "notice://$REALM/a/*"}, err: config.invalid}
  - {do: kv.watch, on: c1, as: s1, args: {selector: "kv://$REALM/a/*"}}
  - {do: kv.put, on: c1, args: {route: $R, key: "0a", bytes: "01"}}
  - {do: sub.read, of: s1, ok: {items: [{route: $R, bytes: "", backlog: {$absent: true}}]}}
  - answer: {link: c1, dir: up, message: kv.subscribe, form: refusal, value: {code: KV_UNAUTHORIZED, message: denied}}
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - advance: {ms: 250}
  - {do: kv.delete, on: c1, args: {route: "kv://$REALM/a/c", key: "0a"}}
  - {do: sub.read, of: s1, args: {n: 2}, ok: {items: [{gap: {reason: disconnected}}, {route: "kv://$REALM/a/c"}]}}
  - {do: sub.close, of: s1}
  - await: {link: c1, dir: down, message: kv.unsubscribe}
