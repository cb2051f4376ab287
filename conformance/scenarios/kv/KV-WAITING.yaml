# yaml-language-server: $schema=../schema.json
id: KV-WAITING
title: writers wait for a transaction in the order of arrival, and end at their deadline or by CANCEL
proves: [K-45, K-46, W-59, X-04]
refuses: [K-45, K-46, W-59, X-04]
codes: [KV_ISOLATION_CONFLICT, REQUEST_CANCELLED]
subject: broker
time: virtual
vars: {R: "kv://$REALM/a/k"}
steps:
  - {peer: p1, capabilities: [lifecycle, one_request, commits]}
  - peer: p2
  - {do: kv.begin_wait, on: p2, args: {route: $R, wait: 0}, save: {t: tx}}
  - {do: kv.begin_wait, on: p2, args: {route: $R, wait: 0}, err: KV_ISOLATION_CONFLICT}
  - {start: kv.write, on: p2, args: {route: $R, key: a, value: late, verb: put, sync: true, wait: 100}, call: late}
  - settle: all
  - advance: {ms: 110}
  - {join: late, err: KV_ISOLATION_CONFLICT}
  - count: {peer: p2, dir: down, message: session.parked, is: 0}
  - do: commit.apply
    on: p2
    args: {parts: [{$variant: put, route: $R, key: a, value: x}], wait: 0}
    ok: {verdict: {$variant: rejected, part: 0, code: KV_ISOLATION_CONFLICT}}

  - {send: p1, message: kv.write, label: 900, value: {route: $R, key: a, value: cancelled, verb: put, sync: true, wait: 5000}}
  - {expect: p1, message: session.parked, where: {correlation_id: 900}, next: true}
  - {send: p1, message: session.cancel, value: {correlation_id: 900}}
  - {expect: p1, message: kv.write, label: 900, where: {code: REQUEST_CANCELLED}, next: true}
  - {expect: p1, message: session.cancelled, where: {correlation_id: 900, outcome: cancelled}, next: true}

  - {send: p1, message: kv.write, label: 901, value: {route: $R, key: a, value: first, verb: put, sync: true, wait: 5000}}
  - {send: p1, message: commit.apply, label: 902, value: {parts: [{$variant: put, route: $R, key: a, value: second}], wait: 5000}}
  - {send: p1, message: kv.begin_wait, label: 903, value: {route: $R, wait: 5000}}
  - each: {in: [901, 902, 903], var: id, steps: [{expect: p1, message: session.parked, where: {correlation_id: $id}, next: true}]}
  - {do: kv.rollback, on: p2, args: {tx: $t, route: $R}}
  - {expect: p1, message: kv.begin_wait, label: 903, save: {t: tx}}
  - {do: kv.get, on: p1, args: {tx: $t, route: $R, key: a}, ok: {value: second}}
