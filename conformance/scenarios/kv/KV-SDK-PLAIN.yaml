# yaml-language-server: $schema=../schema.json
id: KV-SDK-PLAIN
title: operations on one key are transactions of their own, committed with sync unless buffered is asked for
proves: [K-30]
refuses: [K-30]
codes: [KV_KEY_EXISTS]
subject: client
time: virtual
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: {$absent: true}}}
  - {do: kv.put, on: c1, args: {route: $R, key: "0a", bytes: "00ff"}}
  - {do: kv.insert, on: c1, args: {route: $R, key: "0a", bytes: "01"}, err: {code: KV_KEY_EXISTS, outcome: rejected}}
  - {do: kv.insert, on: c1, args: {route: $R, key: "", bytes: ""}}
  - count: {link: c1, dir: up, message: kv.commit, where: {ext: {persistence: sync}}, is: 2}
  - restart_broker: b1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: "00ff"}}
  - {do: kv.get, on: c1, args: {route: $R, key: ""}, ok: {bytes: ""}}
  - {do: kv.delete, on: c1, args: {route: $R, key: "0a", buffered: true}}
  - {do: kv.put, on: c1, args: {route: $R, key: "0b", buffered: true}}
  - {do: kv.insert, on: c1, args: {route: $R, key: "0c", buffered: true}}
  - count: {link: c1, dir: up, message: kv.commit, where: {ext: {persistence: buffered}}, is: 3}
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: {$absent: true}}}
  - {do: kv.put, on: c1, args: {route: "kv://$REALM/a/*", key: "0a"}, err: config.invalid}
  - settle: all
  - count: {link: c1, dir: up, message: kv.begin, where: {mode: read_only}, is: 4}
  - count: {link: c1, dir: up, message: kv.begin, where: {mode: read_write}, is: 6}
  - {broker_stats: b1, is: {transactions: 0}}
