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
        - {do: notice.subscribe, on: p2, args: {pattern: "$R$stars/**"}}
  - {do: notice.subscribe, on: p2, args: {pattern: "$R/**"}, save: {last: subscription_id}}
  - set: {deep: {$repeat: {text: /s, times: 20}}}
  # The small one must not overtake. Several times, because the large one may be finished before it is read.
  - repeat:
      times: 20
      var: i
      steps:
        - send: p1
          records:
            - {message: notice.publish, value: {route: $R$deep/large$i, body: {$bytes: hi}}}
            - {message: notice.publish, value: {route: $R/small$i, body: {$bytes: hi}}}
        - {expect: p2, message: notice.notify, where: {subscription_id: $last, concrete_route: $R/small$i}}
        - order:
            peer: p2
            frames:
              - {dir: down, message: notice.notify, where: {subscription_id: $last, concrete_route: $R$deep/large$i}}
              - {dir: down, message: notice.notify, where: {subscription_id: $last, concrete_route: $R/small$i}}
  - send: p1
    records:
      - {message: notice.publish, value: {route: $R$deep/1, body: {$bytes: one}}}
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
  - count: {peer: p2, dir: down, message: notice.notify, where: {concrete_route: $R$deep/5}, is: 21}
  - count: {peer: p2, dir: down, message: notice.notify, where: {concrete_route: $R$deep/1, body: {$bytes: one}}, is: 21}
