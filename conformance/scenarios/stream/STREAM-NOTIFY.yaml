# yaml-language-server: $schema=../schema.json
id: STREAM-NOTIFY
title: the first commit after a quiet time is notified at once, the next ones together, and none before its flush
proves: [S-02, S-14, S-33, S-50, S-51, S-52, S-53]
refuses: [W-93]
codes: [STREAM_SUBSCRIPTION_LIMIT]
subject: broker
time: virtual
vars: {R: "stream://$REALM/a/s"}
steps:
  - peer: p1
  - {do: stream.begin, on: p1, args: {route: "stream://$REALM/b/before"}, save: {s: append_session}}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 0, body: x}}
  - {do: stream.commit, on: p1, args: {append_session: $s, sync: true}}
  - {do: stream.subscribe, on: p1, args: {selector: "stream://$REALM/**"}, save: {alias: subscription_id}}
  - {do: stream.subscribe, on: p1, args: {selector: "stream://$REALM/*/*"}, ok: {subscription_id: {$not: $alias}}, save: {id: subscription_id}}
  - {do: stream.unsubscribe, on: p1, args: {selector: "stream://$REALM/**"}}
  - {do: stream.subscribe, on: p1, args: {selector: "stream://$REALM/b/*"}}
  - {do: stream.begin, on: p1, args: {route: $R}, save: {s: append_session}}
  - {do: stream.commit, on: p1, args: {append_session: $s, sync: true}}
  - each:
      in: [0, 2, 4]
      var: offset
      steps:
        - {do: stream.begin, on: p1, args: {route: $R}, save: {s: append_session}}
        - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: $offset, body: x}}
        - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: {$sum: [$offset, 1]}, body: x}}
        - {send: p1, message: stream.commit, value: {append_session: $s, sync: true}}
        - {expect: p1, message: stream.commit, form: reply}
  - order: {peer: p1, frames: [{dir: up, message: stream.append, where: {expected_offset: 1}}, {dir: down, message: stream.commit}, {message: stream.notify}]}
  - expect: p1
    next: true
    where:
      subscription_id: $id
      concrete_route: $R
      json:
        {$exact: true, event: committed, first_resource_offset: 0, last_resource_offset: 1, first_area_offset: 0, last_area_offset: 1,
         first_realm_offset: 1, last_realm_offset: 2, batch_size: 2}
  - advance: {ms: {$sum: [$bound.stream_notify_merge_ms, -1]}}
  - count: {peer: p1, dir: down, message: stream.notify, is: 1}
  - advance: {ms: 51}
  - {expect: p1, where: {json: {event: committed, first_resource_offset: 2, last_resource_offset: 5, last_realm_offset: 6, batch_size: 4}}, next: true}
  - advance: {s: 1}
  - {do: stream.begin, on: p1, args: {route: $R}, save: {s: append_session}}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 6, body: buffered}}
  - {do: stream.commit, on: p1, args: {append_session: $s, sync: false}}
  - advance: {ms: $bound.storage_flush_ms}
  - {expect: p1, where: {json: {first_resource_offset: 6, batch_size: 1}}, next: true}
  - count: {peer: p1, dir: down, message: stream.notify, is: 3}
  - peer: p2
  - {send: p2, records: {$list: {times: $bound.wildcard_subs_per_session_max, var: i, value: {message: stream.subscribe, value: {selector: "stream://$REALM/w$i/*"}}}}}
  - {do: stream.subscribe, on: p2, args: {selector: "stream://**"}, err: STREAM_SUBSCRIPTION_LIMIT}
