# yaml-language-server: $schema=../schema.json
id: NOTICE-SLICES
title: publishes that take many slices reach all registrations that existed, in order, although their publisher has left
proves: [N-03, N-06, N-07]
refuses: [N-06]
time: virtual
broker: {settings: {limits: {notice_fanout_targets_max: 1}}}
subject: broker
vars: {R: "notice://$REALM"}
steps:
  - peer: p1
  - peer: p2
  - repeat:
      times: 20
      var: i
      steps:
        - set: {stars: {$repeat: {text: "/*", times: $i}}}
        - {do: notice.subscribe, on: p2, args: {pattern: "$R$stars/**"}, save: {last: subscription_id}}
  - set: {deep: {$repeat: {text: /s, times: 20}}}
  - send: p1
    records:
      - {message: notice.publish, value: {route: $R$deep/1, body: {$bytes: one}}}
      - {message: notice.publish, value: {route: $R$deep/2, body: {$bytes: two}}}
      - {message: notice.publish, value: {route: $R/3, body: {$bytes: three}}}
      - {message: notice.publish, value: {route: $R$deep/4, body: {$bytes: four}}}
      - {message: notice.subscribe, value: {pattern: "$R/**"}}
  - {expect: p1, message: notice.subscribe}
  - settle: all
  - {do: notice.unsubscribe, on: p1, args: {subscription_id: 0}}
  - count: {peer: p1, dir: down, message: notice.notify, is: 0}
  - {send: p1, message: notice.publish, value: {route: $R$deep/5, body: {$bytes: hi}}}
  - {disconnect: p1, how: fin}
  - closed: p1
  - settle: all
  - {do: notice.unsubscribe, on: p2, args: {subscription_id: 0}}
  - count: {peer: p2, dir: down, message: notice.notify, is: 81}
  - count: {peer: p2, dir: down, message: notice.notify, where: {concrete_route: $R$deep/1, body: {$bytes: one}}, is: 20}
  - order:
      peer: p2
      frames:
        - {dir: down, message: notice.notify, where: {subscription_id: $last, body: {$bytes: one}}}
        - {dir: down, message: notice.notify, where: {subscription_id: $last, body: {$bytes: two}}}
        - {dir: down, message: notice.notify, where: {body: {$bytes: three}}}
        - {dir: down, message: notice.notify, where: {body: {$bytes: four}}}
