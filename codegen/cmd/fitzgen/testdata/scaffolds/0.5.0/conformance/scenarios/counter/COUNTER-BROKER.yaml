# yaml-language-server: $schema=../schema.json
id: COUNTER-BROKER
title: values stay in their family, and requests beyond a permission or a limit change nothing
refuses: [COUNTER-01, COUNTER-02]
codes: [COUNTER_BAD_REQUEST, COUNTER_UNAUTHORIZED, COUNTER_BUSY, COUNTER_SUBSCRIPTION_LIMIT, COUNTER_FULL]
auth: [token]
auth_reason: it is about permissions and families
subject: broker
time: real
broker: {settings: {limits: {counter_routes_max: 1, subs_per_family_max: 129}}}
vars: {R: "counter://$REALM/a"}
steps:
  - {mint: reads, permissions: ["counter://**#read"]}
  - {mint: other, family: ops}
  - peer: writer
  - {peer: reader, token: $reads}
  - {peer: stranger, token: $other}
  - {do: counter.subscribe, on: reader, args: {selector: "$R/*"}, save: {id: subscription_id}}
  - {do: counter.put, on: writer, args: {route: $R/x, value: 5}}
  - {expect: reader, message: counter.notify, where: {subscription_id: $id, concrete_route: $R/x, value: 5}}
  - {do: counter.put, on: writer, args: {route: $R/y, value: 6}, err: COUNTER_FULL}
  - {do: counter.put, on: writer, args: {route: $R, value: 6}, err: COUNTER_BAD_REQUEST}
  - {do: counter.put, on: reader, args: {route: $R/x, value: 6}, err: COUNTER_UNAUTHORIZED}
  - {do: counter.get, on: reader, args: {route: $R/x}, ok: {value: 5}}
  - {do: counter.get, on: stranger, args: {route: $R/x}, ok: {value: 0}}
  - count: {peer: reader, dir: down, message: counter.notify, is: 1}
  # A session may have 128 wildcard registrations. With the reader's, the family then has its 129.
  - {send: writer, records: {$list: {times: 128, var: i, value: {message: counter.subscribe, value: {selector: "counter://$REALM/w$i/*"}}}}}
  - {do: counter.subscribe, on: writer, args: {selector: "$R/*"}, err: COUNTER_SUBSCRIPTION_LIMIT}
  - {do: counter.subscribe, on: reader, args: {selector: $R/y}, err: COUNTER_BUSY}
  - {do: counter.unsubscribe, on: reader, args: {selector: "$R/*"}}
  - {do: counter.subscribe, on: reader, args: {selector: $R/y}}
