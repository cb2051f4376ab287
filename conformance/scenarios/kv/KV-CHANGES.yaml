# yaml-language-server: $schema=../schema.json
id: KV-CHANGES
title: a watcher gets the changed keys of its prefix, waits for them, and is told when it must scan
proves: [K-50, K-51]
refuses: [K-50, K-51]
codes: [KV_INVALID_ROUTE, REQUEST_CANCELLED]
subject: broker
time: virtual
vars: {R: "kv://$REALM/a/k"}
steps:
  - {peer: p1, capabilities: [lifecycle, one_request, kv_control]}
  - peer: p2
  - {do: kv.changes, on: p1, args: {route: "kv://$REALM/a/*", prefix: p/, cursor: "", wait: 0}, err: KV_INVALID_ROUTE}
  - {do: kv.changes, on: p1, args: {route: $R, prefix: p/, cursor: "", wait: 5000}, ok: {reset: true, pairs: [], removed: []}, save: {first: cursor}}
  - {start: kv.changes, on: p1, args: {route: $R, prefix: p/, cursor: $first, wait: 100}, call: quiet}
  - {do: kv.write, on: p2, args: {route: $R, key: q, value: x, verb: put, sync: true, wait: 0}}
  - settle: all
  - advance: {ms: 110}
  - {join: quiet, ok: {reset: false, pairs: [], removed: []}}

  - {start: kv.changes, on: p1, args: {route: $R, prefix: p/, cursor: $first, wait: 5000}, call: woken}
  - {do: kv.begin_wait, on: p2, args: {route: $R, wait: 0}, save: {t: tx}}
  - {do: kv.put, on: p2, args: {tx: $t, route: $R, key: p/b, value: two}}
  - {do: kv.put, on: p2, args: {tx: $t, route: $R, key: p/a, value: one}}
  - {do: kv.commit, on: p2, args: {tx: $t, route: $R}}
  - {join: woken, ok: {reset: false, pairs: [{key: p/a, value: one}, {key: p/b, value: two}], removed: []}}
  - {do: kv.write, on: p2, args: {route: $R, key: p/a, value: "", verb: remove, sync: true, wait: 0}}
  - do: kv.changes
    on: p1
    args: {route: $R, prefix: p/, cursor: $first, wait: 5000}
    ok: {reset: false, pairs: [{key: p/b, value: two}], removed: [{key: p/a}]}
    save: {second: cursor}

  - {send: p1, message: kv.changes, label: 900, value: {route: $R, prefix: p/, cursor: $second, wait: 5000}}
  - {send: p1, message: session.cancel, value: {correlation_id: 900}}
  - {expect: p1, message: kv.changes, label: 900, where: {code: REQUEST_CANCELLED}}
  - {expect: p1, message: session.cancelled, where: {correlation_id: 900, outcome: cancelled}, next: true}

  - {do: kv.changes, on: p1, args: {route: $R, prefix: q, cursor: $second, wait: 5000}, ok: {reset: true}}
  - {do: kv.begin_wait, on: p2, args: {route: $R, wait: 0}, save: {t: tx}}
  - {do: kv.delete_range, on: p2, args: {tx: $t, route: $R, start: p/b, end: p/c}}
  - {do: kv.commit, on: p2, args: {tx: $t, route: $R}}
  - {do: kv.changes, on: p1, args: {route: $R, prefix: p/, cursor: $second, wait: 5000}, ok: {reset: true}}
