# yaml-language-server: $schema=../schema.json
id: FILES-KV
title: every read of a key names its files, and a client without transfer never gets a large value as empty
proves: [T-22, T-23, T-25]
refuses: [T-23]
codes: [ATTACHMENT_UNSUPPORTED]
subject: broker
time: real
vars: {K: "kv://$REALM/a/k"}
steps:
  - {peer: p, capabilities: [lifecycle, transfer]}
  - peer: old
  - {do: attachment.create, on: p, args: {route: $K, pipe: false}, save: {a: id, key: key}}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 1755800200, data: attached}}
  - {do: attachment.create, on: p, args: {route: $K, pipe: false}, save: {b: id, key: key}}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 1500195262, data: large}}
  - set: {body: {index: 0, is_body: true, id: $b, size: 5}, attached: {index: 0, is_body: false, id: $a, size: 8}}
  - {do: kv.write, on: p, args: {route: $K, verb: put, key: a, value: small, sync: true, wait: 0, ttl: 600000, files: [$attached]}}
  - {do: kv.begin, on: p, args: {route: $K, mode: read_write}, save: {tx: tx}}
  - {do: kv.insert, on: p, args: {tx: $tx, route: $K, key: b, value: "", files: [$body]}}
  - {do: kv.get, on: p, args: {tx: $tx, route: $K, key: b}, ok: {value: "", files: [$body]}}
  - do: kv.scan
    on: p
    args: {tx: $tx, route: $K, reverse: false}
    ok: {pairs: [{value: small}, {key: b}], files: [$attached, {index: 1, is_body: true, id: $b, size: 5}]}
  - {do: kv.commit, on: p, args: {tx: $tx, route: $K}}
  - {do: kv.read, on: p, args: {route: $K, key: a}, ok: {row: {value: small}, expires_at: {$min: 1}, files: [$attached]}}
  - {do: kv.read, on: p, args: {route: $K, key: b}, ok: {row: {value: ""}, files: [$body]}}

  - {do: kv.read, on: old, args: {route: $K, key: a}, ok: {row: {value: small}, files: {$absent: true}}}
  - {do: kv.read, on: old, args: {route: $K, key: b}, err: ATTACHMENT_UNSUPPORTED}
  - {do: kv.begin, on: old, args: {route: $K, mode: read_only}, save: {tx: tx}}
  - {do: kv.get, on: old, args: {tx: $tx, route: $K, key: b}, err: ATTACHMENT_UNSUPPORTED}
  - {do: kv.scan, on: old, args: {tx: $tx, route: $K, reverse: false}, ok: {pairs: [{key: a}], has_more: true, files: {$absent: true}}}
  - {do: kv.scan, on: old, args: {tx: $tx, route: $K, start: b, reverse: false}, err: ATTACHMENT_UNSUPPORTED}
  - {do: kv.rollback, on: old, args: {tx: $tx, route: $K}}

  - {do: kv.write, on: old, args: {route: $K, verb: put, key: b, value: plain, sync: true, wait: 0}}
  - {do: kv.read, on: p, args: {route: $K, key: b}, ok: {row: {value: plain}, files: {$absent: true}}}
  - {do: attachment.read, on: p, args: {id: $b, block: 0}, ok: {data: large}}
