# yaml-language-server: $schema=../schema.json
id: KV-ENDS
title: a transaction ends when it is idle, when its session ends and, if it is read-only, at its age
proves: [K-14, K-25]
refuses: [K-14, K-25]
codes: [KV_TRANSACTION_NOT_FOUND]
subject: broker
time: virtual
broker: {settings: {limits: {kv_tx_idle_ms: 2000, kv_tx_age_ms: 3000}}}
vars: {R: "kv://$REALM/a/k"}
steps:
  - peer: p1
  - peer: p2
  - {do: kv.begin, on: p1, args: {route: $R, mode: read_write}, save: {w: tx}}
  - {do: kv.begin, on: p1, args: {route: $R, mode: read_only}, save: {r: tx}}
  - each:
      in: [1999, 1000]
      var: ms
      steps:
        - advance: {ms: $ms}
        - {do: kv.put, on: p1, args: {tx: $w, route: $R, key: idle, value: x}}
        - {do: kv.get, on: p1, args: {tx: $r, route: $R, key: idle}}
  - advance: {ms: 1}
  - {do: kv.get, on: p1, args: {tx: $r, route: $R, key: idle}, err: KV_TRANSACTION_NOT_FOUND}
  - advance: {ms: 1998}
  - {do: kv.begin, on: p2, args: {route: $R, mode: read_write}, err: KV_ISOLATION_CONFLICT}
  - advance: {ms: 1}
  - {do: kv.commit, on: p1, args: {tx: $w, route: $R}, err: KV_TRANSACTION_NOT_FOUND}
  - {do: kv.begin, on: p2, args: {route: $R, mode: read_write}, save: {next: tx}}
  - {do: kv.put, on: p2, args: {tx: $next, route: $R, key: closed, value: x}}
  - disconnect: p2
  - eventually: {steps: [{do: kv.begin, on: p1, args: {route: $R, mode: read_write}, save: {w: tx}}]}
  - {do: kv.scan, on: p1, args: {tx: $w, route: $R, reverse: false}, ok: {pairs: []}}
  # It also ends when nobody asks.
  - advance: {s: 3}
  - {broker_stats: b1, is: {transactions: 0}}
