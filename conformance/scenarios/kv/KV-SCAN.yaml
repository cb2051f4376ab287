# yaml-language-server: $schema=../schema.json
id: KV-SCAN
title: ranges in both directions are the same over stored keys and over the writes of the transaction
proves: [K-04, K-09, K-10, K-11, K-12, K-13, C-02]
refuses: [K-13]
codes: [KV_INVALID_ROUTE]
subject: broker
time: real
vars: {R: "kv://$REALM/a/k", none: {key: ""}, a: {key: a}, c: {key: c, value: new}, e: {key: e}, last: {key: {$hex: ffff}}}
steps:
  - peer: p1
  - {do: kv.begin, on: p1, args: {route: $R, mode: read_write}, save: {t: tx}}
  - each: {in: [e, d, $last.key, b, ""], var: key, steps: [{do: kv.put, on: p1, args: {tx: $t, route: $R, key: $key, value: ""}}]}
  - {do: kv.commit, on: p1, args: {tx: $t, route: $R}}
  - {do: kv.begin, on: p1, args: {route: $R, mode: read_write}, save: {t: tx}}
  - {do: kv.put, on: p1, args: {tx: $t, route: $R, key: bb, value: gone}}
  - {do: kv.delete_range, on: p1, args: {tx: $t, route: $R, start: b, end: e}}
  - each: {in: [c, a], var: key, steps: [{do: kv.put, on: p1, args: {tx: $t, route: $R, key: $key, value: new}}]}
  - repeat:
      times: 2
      steps:
        - each:
            in:
              - {args: {tx: $t, route: $R, reverse: false}, pairs: [$none, $a, $c, $e, $last], more: false}
              - {args: {tx: $t, route: $R, reverse: true, limit: 0}, pairs: [$last, $e, $c, $a, $none], more: false}
              - {args: {tx: $t, route: $R, reverse: false, start: a, end: e}, pairs: [$a, $c], more: false}
              - {args: {tx: $t, route: $R, reverse: true, start: e, end: a}, pairs: [$e, $c], more: false}
              - {args: {tx: $t, route: $R, reverse: true, start: b, end: ""}, pairs: [$a], more: false}
              - {args: {tx: $t, route: $R, reverse: false, start: z, end: a}, pairs: [], more: false}
              - {args: {tx: $t, route: $R, reverse: true, start: a, end: z}, pairs: [], more: false}
              - {args: {tx: $t, route: $R, reverse: false, limit: 2}, pairs: [$none, $a], more: true}
              - {args: {tx: $t, route: $R, reverse: false, limit: 2, start: a, start_exclusive: true}, pairs: [$c, $e], more: true}
              - {args: {tx: $t, route: $R, reverse: false, limit: 3, start: {$hex: "6100"}}, pairs: [$c, $e, $last], more: false}
              - {args: {tx: $t, route: $R, reverse: true, limit: 2, start: e, start_exclusive: true}, pairs: [$c, $a], more: true}
            var: row
            steps: [{do: kv.scan, on: p1, args: $row.args, ok: {pairs: $row.pairs, has_more: $row.more}}]
        - {do: kv.commit, on: p1, args: {tx: $t, route: $R}}
        - {do: kv.begin, on: p1, args: {route: $R, mode: read_only}, save: {t: tx}}
  # The limit and the byte behind it are the first five bytes of a limit of eight.
  - each:
      in:
        - {high: 0, rest: "000002 00", where: {pairs: [$none, $a], has_more: true}}
        - {high: 0, rest: "000001 01 00", where: {pairs: [$last], has_more: true}}
        - {high: 1, rest: "000001 00", where: {pairs: {$len: 5}, has_more: false}}
        - {high: 0, rest: "0002 00", where: {code: KV_INVALID_ROUTE}}
      var: row
      steps:
        - {send: p1, message: kv.scan, value: {tx: $t, route: $R, limit: $row.high, reverse: false}, append: $row.rest}
        - {expect: p1, message: kv.scan, where: $row.where, next: true}
