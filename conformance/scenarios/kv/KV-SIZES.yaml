# yaml-language-server: $schema=../schema.json
id: KV-SIZES
title: the largest key and value come back, one byte more is refused, and a page ends at its bytes and at its pairs
proves: [K-07, K-11]
refuses: [K-07]
codes: [KV_INVALID_ROUTE]
subject: broker
time: virtual
vars:
  R: "kv://a/b/c" # 10 bytes
  key: {$repeat: {text: k, times: $bound.kv_key_bytes_max}}
  value: {$repeat: {text: v, times: {$sum: [$bound.kv_value_bytes_max, -10, -1]}}}
steps:
  - peer: p1
  - {do: kv.begin, on: p1, args: {route: $R, mode: read_write}, save: {t: tx}}
  - {do: kv.put, on: p1, args: {tx: $t, route: $R, key: "${key}k", value: ""}, err: KV_INVALID_ROUTE}
  - {do: kv.put, on: p1, args: {tx: $t, route: $R, key: $key, value: ""}}
  - {do: kv.put, on: p1, args: {tx: $t, route: $R, key: a, value: $value}}
  - {do: kv.scan, on: p1, args: {tx: $t, route: $R, reverse: false}, ok: {pairs: [{key: a, value: $value}], has_more: true}}
  - {do: kv.get, on: p1, args: {tx: $t, route: $R, key: a}, ok: {value: $value}}
  - {do: kv.get, on: p1, args: {tx: $t, route: $R, key: $key}, ok: {value: ""}}
  - {do: kv.delete_range, on: p1, args: {tx: $t, route: $R, start: a, end: z}}
  - repeat: {times: $bound.kv_scan_page_max, var: i, steps: [{send: p1, message: kv.put, value: {tx: $t, route: $R, key: "k$i", value: ""}}]}
  - {do: kv.put, on: p1, args: {tx: $t, route: $R, key: z, value: ""}}
  - {do: kv.scan, on: p1, args: {tx: $t, route: $R, reverse: false, limit: 5000}, ok: {pairs: {$len: $bound.kv_scan_page_max}, has_more: true}}
