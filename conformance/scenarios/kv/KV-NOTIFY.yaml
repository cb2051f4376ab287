# yaml-language-server: $schema=../schema.json
id: KV-NOTIFY
title: a COMMIT with mutations is followed by one NOTIFY for each matching registration, and nothing else is
proves: [K-19, K-22, C-03]
refuses: [W-93]
codes: [KV_INVALID_SUBSCRIPTION_PATTERN, KV_SUBSCRIPTION_LIMIT]
subject: broker
time: real
vars: {R: "kv://$REALM/a/k"}
steps:
  - peer: p1
  - {do: kv.subscribe, on: p1, args: {pattern: "kv://$REALM/a/**"}, save: {area: subscription_id}}
  - {do: kv.subscribe, on: p1, args: {pattern: $R}, save: {exact: subscription_id}}
  - {do: kv.subscribe, on: p1, args: {pattern: "kv://$REALM/b/*"}}
  - {do: kv.begin, on: p1, args: {route: $R, mode: read_write}, save: {t: tx}}
  - {do: kv.put, on: p1, args: {tx: $t, route: $R, key: a, value: x}}
  - {do: kv.rollback, on: p1, args: {tx: $t, route: $R}}
  - {do: kv.begin, on: p1, args: {route: $R, mode: read_write}, save: {t: tx}}
  - {do: kv.commit, on: p1, args: {tx: $t, route: $R}}
  - {do: kv.begin, on: p1, args: {route: "$REALM/a/k", mode: read_write}, save: {t: tx}}
  - {do: kv.insert, on: p1, args: {tx: $t, route: $R, key: a, value: x}}
  - {do: kv.insert, on: p1, args: {tx: $t, route: $R, key: a, value: x}, err: KV_KEY_EXISTS}
  - {do: kv.put, on: p1, args: {tx: $t, route: $R, key: a, value: x}}
  - {do: kv.delete, on: p1, args: {tx: $t, route: $R, key: none}}
  - {do: kv.delete_range, on: p1, args: {tx: $t, route: $R, start: a, end: z}}
  - {send: p1, message: kv.commit, value: {tx: $t, route: $R, ext: {persistence: sync}}}
  - {expect: p1, message: kv.commit, form: reply, next: true}
  - each: {in: [$area, $exact], var: id, steps: [{expect: p1, message: kv.notify, where: {subscription_id: $id, concrete_route: $R, mutation_count: 4}}]}
  - {do: kv.unsubscribe, on: p1, args: {pattern: $R}}
  - {do: kv.begin, on: p1, args: {route: $R, mode: read_write}, save: {t: tx}}
  - {do: kv.put, on: p1, args: {tx: $t, route: $R, key: a, value: x}}
  - {do: kv.commit, on: p1, args: {tx: $t, route: $R}}
  - {expect: p1, message: kv.notify, where: {subscription_id: $area, mutation_count: 1}, next: true}
  - each: {in: ["kv://$REALM/a", "kv://$REALM/a*/k", "$REALM/a/k"], var: bad, steps: [{do: kv.subscribe, on: p1, args: {pattern: $bad}, err: KV_INVALID_SUBSCRIPTION_PATTERN}]}
  - count: {peer: p1, dir: down, message: kv.notify, is: 3}
  - peer: p2
  - {send: p2, records: {$list: {times: $bound.wildcard_subs_per_session_max, var: i, value: {message: kv.subscribe, value: {pattern: "kv://$REALM/w$i/*"}}}}}
  - {do: kv.subscribe, on: p2, args: {pattern: "kv://$REALM/**"}, err: KV_SUBSCRIPTION_LIMIT}
