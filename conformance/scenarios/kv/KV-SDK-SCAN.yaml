# yaml-language-server: $schema=../schema.json
id: KV-SDK-SCAN
title: a scan yields the same range in both directions, over all pages
proves: [K-33]
refuses: [K-33]
subject: client
time: virtual
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - {start: kv.run, on: c1, as: t1, call: fill, args: {route: $R}}
  - event: {of: t1, ev: kv.body}
  - each: {in: ["", "0a", "0aff", "0aff00", "0b", "0b00", "ff", "ffff"], var: k, steps: [{do: kv.put, of: t1, args: {key: $k}}]}
  - {do: kv.finish, of: t1}
  - join: fill
  - {do: kv.scan, on: c1, args: {route: $R, page_size: 2}, ok: {items: [{key: ""}, {key: "0a"}, {key: "0aff"}, {key: "0aff00"}, {key: "0b"}, {key: "0b00"}, {key: "ff"}, {key: "ffff"}]}}
  - {do: kv.scan, on: c1, args: {route: $R, page_size: 2, reverse: true}, ok: {items: [{key: "ffff"}, {key: "ff"}, {key: "0b00"}, {key: "0b"}, {key: "0aff00"}, {key: "0aff"}, {key: "0a"}, {key: ""}]}}
  - {do: kv.scan, on: c1, args: {route: $R, prefix: "0a", page_size: 2}, ok: {items: [{key: "0a"}, {key: "0aff"}, {key: "0aff00"}]}}
  - {do: kv.scan, on: c1, args: {route: $R, prefix: "0a", page_size: 2, reverse: true}, ok: {items: [{key: "0aff00"}, {key: "0aff"}, {key: "0a"}]}}
  - {do: kv.scan, on: c1, args: {route: $R, prefix: "0aff", page_size: 2}, ok: {items: [{key: "0aff"}, {key: "0aff00"}]}}
  - {do: kv.scan, on: c1, args: {route: $R, prefix: "0aff", page_size: 2, reverse: true}, ok: {items: [{key: "0aff00"}, {key: "0aff"}]}}
  - {do: kv.scan, on: c1, args: {route: $R, prefix: "ff", page_size: 2}, ok: {items: [{key: "ff"}, {key: "ffff"}]}}
  - {do: kv.scan, on: c1, args: {route: $R, prefix: "ff", page_size: 2, reverse: true}, ok: {items: [{key: "ffff"}, {key: "ff"}]}}
  - {do: kv.scan, on: c1, args: {route: $R, start: "0aff", end: "0b00", page_size: 2}, ok: {items: [{key: "0aff"}, {key: "0aff00"}, {key: "0b"}]}}
  - {do: kv.scan, on: c1, args: {route: $R, start: "0aff", end: "0b00", page_size: 2, reverse: true}, ok: {items: [{key: "0b"}, {key: "0aff00"}, {key: "0aff"}]}}
  - {do: kv.scan, on: c1, args: {route: $R, prefix: "0a", start: "0a00", end: "ff", page_size: 2}, ok: {items: [{key: "0aff"}, {key: "0aff00"}]}}
  - {do: kv.scan, on: c1, args: {route: $R, prefix: "0a", start: "0a00", end: "ff", page_size: 2, reverse: true}, ok: {items: [{key: "0aff00"}, {key: "0aff"}]}}
  - {do: kv.scan, on: c1, args: {route: $R, prefix: "0b", start: "0a", end: "0b00", page_size: 2}, ok: {items: [{key: "0b"}]}}
  - {do: kv.scan, on: c1, args: {route: $R, prefix: "0b", start: "0a", end: "0b00", page_size: 2, reverse: true}, ok: {items: [{key: "0b"}]}}
  - {do: kv.scan, on: c1, args: {route: $R, start: "0b", end: "0a", page_size: 2}, ok: {items: []}}
  - {do: kv.scan, on: c1, args: {route: $R, start: "0b", end: "0a", page_size: 2, reverse: true}, ok: {items: []}}
  - {do: kv.scan, on: c1, args: {route: $R, page_size: {$sum: [$bound.kv_scan_page_max, 1]}}, err: config.invalid}
