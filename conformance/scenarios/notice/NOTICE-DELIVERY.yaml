# yaml-language-server: $schema=../schema.json
id: NOTICE-DELIVERY
title: a notice goes once to every registration that matches, in order of their ids, and is not kept
proves: [N-01, N-02, N-06, W-94, R-13]
labels: [on, off]
subject: broker
time: real
vars: {R: "notice://$REALM"}
steps:
  - peer: p1
  - peer: p2
  - {send: p1, message: notice.publish, value: {route: $R/a/x/a, body: {$bytes: hi}}}
  - {do: notice.subscribe, on: p1, args: {pattern: "$R/a/x/a"}, save: {own: subscription_id}}
  - {do: notice.subscribe, on: p2, args: {pattern: "$R/**/a/**"}, save: {twice: subscription_id}}
  - {do: notice.subscribe, on: p2, args: {pattern: "$R/a/*/a"}, save: {one: subscription_id}}
  - {do: notice.subscribe, on: p2, args: {pattern: "$R/**"}, save: {all: subscription_id}}
  - {do: notice.subscribe, on: p2, args: {pattern: "$R/a/x/a/**"}, save: {none: subscription_id}}
  - each: {in: ["$R/a/*", "$R/a/x/a/*", "$R/**/x", $R/a/x], var: other, steps: [{do: notice.subscribe, on: p2, args: {pattern: "$other"}}]}
  - {send: p1, message: notice.publish, value: {route: $R/a/x/a, body: {$hex: "00ff0a"}}}
  - {do: notice.unsubscribe, on: p1, args: {subscription_id: 0}}
  - each:
      in: [$twice, $one, $all, $none]
      var: id
      steps:
        - {expect: p2, message: notice.notify, where: {subscription_id: $id, concrete_route: $R/a/x/a, body: {$hex: "00ff0a"}}}
  - {do: notice.unsubscribe, on: p2, args: {subscription_id: 0}}
  - count: {peer: p2, dir: down, message: notice.notify, is: 4}
  - count: {peer: p1, dir: down, message: notice.notify, where: {subscription_id: $own}, is: 1}
  - count: {peer: p1, dir: down, message: notice.publish, is: 0}
  # The least and the greatest depth.
  - set: {rest: {$repeat: {text: /s, times: {$sum: [$bound.route_segments_max, -1]}}}}
  - each:
      in: [$R, "$R$rest"]
      var: route
      steps:
        - {send: p1, message: notice.publish, value: {route: $route, body: {$bytes: hi}}}
        - {expect: p2, message: notice.notify, where: {subscription_id: $all, concrete_route: $route}}
