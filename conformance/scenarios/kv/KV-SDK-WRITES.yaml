# yaml-language-server: $schema=../schema.json
id: KV-SDK-WRITES
title: writes do not wait for their replies, COMMIT does, and one that fails or is given up fails the transaction
proves: [K-32]
refuses: [K-32]
codes: [KV_BUSY, KV_BACKEND_ERROR]
subject: client
time: virtual
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - {connect: c1, args: {in_flight: 4}}
  - {start: kv.run, on: c1, as: t1, call: first, args: {route: $R}}
  - event: {of: t1, ev: kv.body}
  - hold_alone: {link: c1, dir: down, message: kv.put, times: 0, as: replies}
  - {do: kv.put, of: t1, args: {key: "0a", bytes: "01"}}
  - {do: kv.put, of: t1, args: {key: "0a", bytes: "02"}}
  - {start: kv.put, of: t1, call: third, args: {key: "0a", bytes: "03"}}
  - settle: all
  - pending: third
  - count: {link: c1, dir: up, message: kv.put, is: 2}
  # The other half of the window is free.
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}}
  - {release: replies, first: 1}
  - join: third
  - {do: kv.finish, of: t1}
  - settle: all
  - count: {link: c1, dir: up, message: kv.commit, is: 0}
  - lift: replies
  - join: first
  - each:
      in: [KV_BUSY, KV_BACKEND_ERROR]
      var: row
      steps:
        - {start: kv.run, on: c1, as: t2, call: refused, args: {route: $R}}
        - event: {of: t2, ev: kv.body}
        - {do: kv.delete, of: t2, args: {key: "0a"}}
        - answer: {link: c1, dir: up, message: kv.put, form: refusal, value: {code: $row, message: refused}}
        - {do: kv.put, of: t2, args: {key: "0b"}}
        - {do: kv.get, of: t2, args: {key: "0b"}, err: {code: $row, outcome: rejected}}
        - {do: kv.finish, of: t2}
        - {join: refused, err: {code: $row, outcome: rejected}}
  # The function ignores the error of a write.
  - {start: kv.run, on: c1, as: t3, call: invalid, args: {route: $R}}
  - event: {of: t3, ev: kv.body}
  - {do: kv.delete, of: t3, args: {key: "0a"}}
  - {do: kv.put, of: t3, args: {key: {$repeat: {text: "0b0b", times: $bound.kv_key_bytes_max}}}, err: config.invalid}
  - {do: kv.finish, of: t3}
  - {join: invalid, err: config.invalid}
  - {start: kv.run, on: c1, as: t4, call: unsure, args: {route: $R}}
  - event: {of: t4, ev: kv.body}
  - hold: {link: c1, dir: down, message: kv.insert, as: late}
  - {start: kv.insert, of: t4, call: insert, args: {key: "0c"}}
  - await: {link: c1, dir: down, message: kv.insert, at: read}
  - cancel: insert
  - {join: insert, cancelled: true}
  - release: late
  - {do: kv.finish, of: t4}
  - {join: unsure, err: {code: handle.stale, outcome: rejected}}
  - {do: kv.scan, on: c1, args: {route: $R}, ok: {items: [{key: "0a", bytes: "03"}]}}
  - settle: all
  - count: {link: c1, dir: up, message: kv.commit, is: 1}
  - {broker_stats: b1, is: {transactions: 0}}
