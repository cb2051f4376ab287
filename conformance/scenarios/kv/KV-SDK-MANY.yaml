# yaml-language-server: $schema=../schema.json
id: KV-SDK-MANY
title: get_many returns an entry for each key, from one snapshot also if they exceed a record
proves: [K-38]
refuses: [K-38]
transports: [tcp]
subject: client
time: virtual
needs: [kv, kv_control]
small_bodies: "it fills replies with inline values"
vars:
  R: "kv://$REALM/a/b"
  half: {$repeat: {text: "00", times: 40000}}
  long: {$repeat: {text: "00", times: 16000}}
steps:
  - connect: c1
  - connect: c2
  - {do: kv.set, on: c1, args: {route: $R, key: "0a", bytes: "01", ttl_ms: 1500}, save: {version: version}}
  - {do: kv.put, on: c1, args: {route: $R, key: "0b"}}
  - do: kv.get_many
    on: c1
    args: {route: $R, keys: ["0b", "0c", "0a", "0b"]}
    ok:
      items:
        - {bytes: "", expires_at_ms: {$absent: true}}
        - {bytes: {$absent: true}}
        - {bytes: "01", version: $version, expires_at_ms: 1893456001500}
        - {bytes: ""}
  - {do: kv.get_many, on: c1, args: {route: $R, keys: []}, ok: {items: []}}
  - {do: kv.get_many, on: c1, args: {route: "kv://$REALM/a/*", keys: ["0a"]}, err: config.invalid}
  - count: {link: c1, dir: up, message: kv.begin, is: 0}
  # The entries exceed a reply, and a write comes between two requests.
  - each: {in: ["01", "02", "03"], var: k, steps: [{do: kv.put, on: c1, args: {route: $R, key: $k, bytes: $half}}]}
  - hold: {link: c1, dir: up, message: kv.get_many, where: {tx: {$any: true}}, nth: 2, as: second}
  - {start: kv.get_many, on: c1, args: {route: $R, keys: ["01", "02", "03"]}, call: large}
  - await: {link: c1, dir: up, message: kv.get_many, where: {tx: {$any: true}}, n: 2, at: read}
  - {do: kv.delete, on: c2, args: {route: $R, key: "03"}}
  - release: second
  - {join: large, ok: {items: [{bytes: $half}, {bytes: $half}, {bytes: $half}]}}
  # The keys exceed a request, by their size and by their number.
  - {do: kv.get_many, on: c1, args: {route: $R, keys: [$long, $long, $long, $long, $long, "0a"]}, ok: {items: {$len: 6}}, save: {last: items.5}}
  - check: {value: $last, is: {bytes: "01"}}
  - set: {count: {$sum: [$bound.kv_scan_page_max, 1]}}
  - {do: kv.get_many, on: c1, args: {route: $R, keys: {$list: {times: $count, var: i, value: "0b"}}}, ok: {items: {$len: $count}}}
  - {broker_stats: b1, is: {transactions: 0}}
