# yaml-language-server: $schema=../schema.json
id: KV-SDK-PAGES
title: the pages of a scan are of one moment, and a scan that is left or fails ends its transaction
proves: [K-33]
refuses: [K-33]
subject: client
time: virtual
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - connect: c2
  - each: {in: ["0a", "0c", "0e"], var: k, steps: [{do: kv.put, on: c2, args: {route: $R, key: $k, bytes: "01"}}]}
  - hold: {link: c1, dir: up, message: kv.scan, nth: 2, as: second}
  - {start: kv.scan, on: c1, call: scan, args: {route: $R, page_size: 1}}
  - await: {link: c1, dir: up, message: kv.scan, n: 2, at: read}
  - {do: kv.put, on: c2, args: {route: $R, key: "0b", bytes: "02"}}
  - {do: kv.put, on: c2, args: {route: $R, key: "0e", bytes: "02"}}
  - {do: kv.delete, on: c2, args: {route: $R, key: "0c"}}
  - release: second
  - {join: scan, ok: {items: [{key: "0a", bytes: "01"}, {key: "0c", bytes: "01"}, {key: "0e", bytes: "01"}]}}
  - {do: kv.scan, on: c1, args: {route: $R, page_size: 1, n: 2}, ok: {items: [{key: "0a"}, {key: "0b"}]}}
  - count: {link: c1, dir: up, message: kv.scan, is: 5}
  - answer: {link: c1, dir: up, message: kv.scan, form: reply, value: {pairs: [], has_more: true}}
  - {do: kv.scan, on: c1, args: {route: $R}, err: protocol.violation}
  - settle: all
  - {broker_stats: b1, is: {transactions: 0}}
  # It does not go on in another session, which would be another moment.
  - drop: {link: c1, dir: up, message: kv.scan, nth: 2}
  - {start: kv.scan, on: c1, call: lost, args: {route: $R, page_size: 1}}
  - settle: all
  - cut: c1
  - {join: lost, err: {code: conn.lost, outcome: rejected}}
