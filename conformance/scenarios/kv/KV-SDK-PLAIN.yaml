# yaml-language-server: $schema=../schema.json
id: KV-SDK-PLAIN
title: an operation on one key is one request, with sync unless buffered is asked for
proves: [K-30, K-35]
refuses: [K-30, K-35]
codes: [KV_KEY_EXISTS, KV_BUSY]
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
  - count: {link: c1, dir: up, message: kv.write, where: {sync: true, ttl: {$absent: true}, if_version: {$absent: true}}, is: 3}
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
  - count: {link: c1, dir: up, message: kv.write, where: {sync: false}, is: 3}
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: {$absent: true}}}
  - {do: kv.delete, on: c1, args: {route: $R, key: "0a"}}
  - {do: kv.put, on: c1, args: {route: "kv://$REALM/a/*", key: "0a"}, err: config.invalid}
  - {do: kv.get, on: c1, args: {route: "kv://$REALM/a/*", key: "0a"}, err: config.invalid}
  - count: {link: c1, dir: up, message: kv.read, is: 4}
  - count: {link: c1, dir: up, message: kv.write, is: 7}
  - each: {in: [kv.begin, kv.begin_wait], var: name, steps: [{count: {link: c1, dir: up, message: $name, is: 0}}]}
  # A read is retried like any read-only request.
  - answer: {link: c1, dir: up, message: kv.read, form: refusal, value: {code: KV_BUSY, message: full}}
  - {start: kv.get, on: c1, call: again, args: {route: $R, key: "0b"}}
  - settle: all
  - advance: {ms: 100}
  - {join: again, ok: {bytes: ""}}
  # An update commits with sync too, unless it is buffered.
  - each:
      in: [{buffered: false, persistence: sync}, {buffered: true, persistence: buffered}]
      var: row
      steps:
        - {start: kv.run, on: c1, as: t1, call: update, args: {route: $R, buffered: $row.buffered}}
        - event: {of: t1, ev: kv.body}
        - {do: kv.put, of: t1, args: {key: "0d"}}
        - {do: kv.finish, of: t1}
        - join: update
        - count: {link: c1, dir: up, message: kv.commit, where: {ext: {persistence: $row.persistence}}, is: 1}
  - settle: all
  - {broker_stats: b1, is: {transactions: 0}}
