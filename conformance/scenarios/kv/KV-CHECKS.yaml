# yaml-language-server: $schema=../schema.json
id: KV-CHECKS
title: requests are checked in their order, and every form of persistence and route that existing clients send is read
proves: [K-01, K-05, K-06, K-23, C-01, C-03]
refuses: [K-01, K-05, K-06, K-09, K-23]
codes: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_ROUTE, KV_INVALID_MODE]
subject: broker
time: real
labels: [on, off]
vars: {R: "kv://$REALM/a/k", long: {$repeat: {text: k, times: {$sum: [$bound.kv_key_bytes_max, 1]}}}}
steps:
  - peer: p1
  - peer: p2
  - each: {in: ["kv://$REALM/a", "kv://$REALM/a/*", "queue://$REALM/a/k"], var: bad, steps: [{do: kv.begin, on: p1, args: {route: $bad, mode: 0}, err: KV_INVALID_ROUTE}]}
  - {do: kv.begin, on: p1, args: {route: $R, mode: 2}, err: KV_INVALID_MODE}
  - {do: kv.begin, on: p1, args: {route: $R, mode: 1, persistence: 2}, err: KV_INVALID_MODE}
  - {do: kv.begin, on: p1, args: {route: "$REALM/a/k", mode: read_write, persistence: sync}, save: {w: tx}}
  - {do: kv.begin, on: p2, args: {route: $R, mode: read_write}, err: KV_ISOLATION_CONFLICT}
  - each: {in: [$R, "$REALM/a/k"], var: route, steps: [{do: kv.put, on: p1, args: {tx: $w, route: $route, key: a, value: x}}]}
  - {do: kv.begin, on: p1, args: {route: $R, mode: read_only}, save: {r: tx}}
  # Each request has the mistakes of those behind it too.
  - each:
      in:
        - {on: p2, tx: $w, route: "${R}2", err: KV_TRANSACTION_NOT_FOUND}
        - {on: p1, tx: $r, route: "${R}2", err: KV_INVALID_ROUTE}
        - {on: p1, tx: $r, route: "kv://$REALM/*", err: KV_INVALID_ROUTE}
        - {on: p1, tx: $r, route: $R, err: KV_WRITE_IN_READONLY}
        - {on: p1, tx: $w, route: $R, err: KV_INVALID_ROUTE}
      var: row
      steps:
        - {do: kv.insert, on: $row.on, args: {tx: $row.tx, route: $row.route, key: $long, value: x}, err: $row.err}
        - {do: kv.delete_range, on: $row.on, args: {tx: $row.tx, route: $row.route, start: b, end: a}, err: $row.err}
  - {do: kv.delete_range, on: p1, args: {tx: $w, route: $R, start: a, end: a}, err: {code: KV_INVALID_ROUTE, text: {$contains: start must be less than end}}}
  - {do: kv.get, on: p2, args: {tx: $w, route: $R, key: a}, err: KV_TRANSACTION_NOT_FOUND}
  - {do: kv.commit, on: p2, args: {tx: $w, route: $R}, err: KV_TRANSACTION_NOT_FOUND}
  - {do: kv.rollback, on: p2, args: {tx: $w, route: $R}, err: KV_TRANSACTION_NOT_FOUND}
  - {do: kv.rollback, on: p1, args: {tx: $w, route: "${R}2"}, err: KV_INVALID_ROUTE}
  - {do: kv.commit, on: p1, args: {tx: $r, route: $R, ext: {persistence: 2}}, err: KV_INVALID_MODE}
  - {do: kv.commit, on: p1, args: {tx: $w, route: "$REALM/a/k", ext: {persistence: buffered}}}
  - {do: kv.commit, on: p1, args: {tx: $w, route: $R}, err: KV_TRANSACTION_NOT_FOUND}
  - {send: p1, message: kv.begin, value: {route: $R, mode: read_only}, append: "00"}
  - {expect: p1, message: kv.begin, form: reply, next: true, save: {r: tx}}
  - {do: kv.get, on: p1, args: {tx: $r, route: $R, key: a}, ok: {value: x}}
  - {send: p1, message: kv.begin, value: {route: $R, mode: read_only}, append: "00 00"}
  - {expect: p1, message: kv.begin, where: {code: KV_INVALID_ROUTE}, next: true}
