# yaml-language-server: $schema=../schema.json
id: KV-BOUNDS
title: full tables refuse a BEGIN, a transaction over its budget is rolled back, and one that meets the budget of all stays usable
proves: [K-15, K-16, K-24]
refuses: [K-15, K-16, K-23, K-24]
codes: [KV_BUSY, KV_TRANSACTION_ABORTED]
subject: broker
time: virtual
broker: {settings: {limits: {kv_tx_per_session_max: 2, kv_tx_per_family_max: 3, kv_tx_mutations_max: 3, kv_tx_bytes_max: 8000, kv_tx_total_bytes_max: 10000}}}
vars: {A: "kv://$REALM/a/a", B: "kv://$REALM/a/b", large: {$repeat: {text: v, times: 6000}}}
steps:
  - peer: p1
  - peer: p2
  - {do: kv.begin, on: p1, args: {route: $A, mode: read_write}, save: {a: tx}}
  - {do: kv.begin, on: p1, args: {route: $A, mode: read_only}}
  - {do: kv.begin, on: p1, args: {route: $A, mode: read_only}, err: KV_BUSY}
  - {do: kv.begin, on: p2, args: {route: $B, mode: read_write}, save: {b: tx}}
  - {do: kv.begin, on: p2, args: {route: $B, mode: read_only}, err: KV_BUSY}
  - {do: kv.put, on: p1, args: {tx: $a, route: $A, key: k, value: $large}}
  - {do: kv.put, on: p2, args: {tx: $b, route: $B, key: k, value: $large}, err: KV_BUSY}
  - {do: kv.delete, on: p1, args: {tx: $a, route: $A, key: x}}
  - {do: kv.delete_range, on: p1, args: {tx: $a, route: $A, start: x, end: z}}
  - {do: kv.insert, on: p1, args: {tx: $a, route: $A, key: k, value: ""}, err: KV_KEY_EXISTS}
  - {do: kv.delete, on: p1, args: {tx: $a, route: $A, key: x}, err: KV_TRANSACTION_ABORTED}
  - {do: kv.commit, on: p1, args: {tx: $a, route: $A}, err: KV_TRANSACTION_NOT_FOUND}
  - {do: kv.put, on: p2, args: {tx: $b, route: $B, key: k, value: $large}}
  - {do: kv.commit, on: p2, args: {tx: $b, route: $B}}
  - {do: kv.begin, on: p1, args: {route: $A, mode: read_write}, save: {a: tx}}
  - {do: kv.scan, on: p1, args: {tx: $a, route: $A, reverse: false}, ok: {pairs: []}}
  - set: {most: {$repeat: {text: v, times: {$sum: [8000, "-$bound.kv_mutation_overhead"]}}}}
  - {do: kv.put, on: p1, args: {tx: $a, route: $A, key: k, value: $most}, err: KV_TRANSACTION_ABORTED}
  - {do: kv.begin, on: p1, args: {route: $A, mode: read_write}, save: {a: tx}}
  - {do: kv.put, on: p1, args: {tx: $a, route: $A, key: "", value: $most}}
