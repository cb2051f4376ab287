# yaml-language-server: $schema=../schema.json
id: NOTICE-UNSUBSCRIBE
title: a registration is ended by its own session, and with it
proves: [N-09, W-90, W-91, W-95]
refuses: [N-09]
time: virtual
labels: [on, off]
subject: broker
vars: {R: "notice://$REALM"}
steps:
  - peer: p1
  - peer: p2
  - {do: notice.subscribe, on: p1, args: {pattern: "$R/*"}, save: {id: subscription_id}}
  - {do: notice.subscribe, on: p1, args: {pattern: "$R/*"}, ok: {subscription_id: $id}}
  - {do: notice.subscribe, on: p1, args: {pattern: "$R/**"}}
  - {do: notice.subscribe, on: p2, args: {pattern: "$R/a"}}
  - {do: notice.unsubscribe, on: p2, args: {subscription_id: $id}}
  - {do: notice.unsubscribe, on: p1, args: {subscription_id: {$sum: [$id, 1000]}}}
  - {send: p1, message: notice.publish, value: {route: $R/a, body: {$bytes: hi}}}
  - {do: notice.unsubscribe, on: p1, args: {subscription_id: $id}}
  - count: {peer: p1, dir: down, message: notice.notify, is: 2}
  - {send: p1, message: notice.publish, value: {route: $R/a, body: {$bytes: hi}}}
  - {do: notice.unsubscribe_all, on: p1}
  - count: {peer: p1, dir: down, message: notice.notify, is: 3}
  - {send: p1, message: notice.publish, value: {route: $R/a, body: {$bytes: hi}}}
  - {do: notice.unsubscribe, on: p1, args: {subscription_id: 0}}
  - count: {peer: p1, dir: down, message: notice.notify, is: 3}
  - {do: notice.unsubscribe, on: p2, args: {subscription_id: 0}}
  - count: {peer: p2, dir: down, message: notice.notify, is: 3}
  - {disconnect: p2, how: fin}
  - closed: p2
  - {broker_stats: b1, is: {registrations: 0}}
