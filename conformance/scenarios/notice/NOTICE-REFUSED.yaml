# yaml-language-server: $schema=../schema.json
id: NOTICE-REFUSED
title: a bad PUBLISH gets an error frame in a negotiated session only, in front of the next reply
proves: [N-04, N-10, W-53]
refuses: [N-01, N-04]
codes: [NOTICE_INVALID_ROUTE]
subject: broker
time: real
vars: {R: "notice://$REALM"}
steps:
  - peer: p1
  - {peer: p2, negotiate: false, labels: false}
  - set: {deep: {$repeat: {text: /s, times: $bound.route_segments_max}}}
  - each:
      in: [p1, p2]
      var: p
      steps:
        - each: {in: ["$R/*", "$R//a", "lease://a/b/c", "$R$deep"], var: route, steps: [{send: $p, message: notice.publish, value: {route: $route, body: {$bytes: hi}}}]}
        - {send: $p, hex: "ff01f4 0002 0000"}
        - {do: notice.unsubscribe, on: $p, args: {subscription_id: 0}}
  - count: {peer: p1, dir: down, message: notice.publish, where: {code: NOTICE_INVALID_ROUTE}, is: 5}
  - count: {peer: p2, dir: down, message: notice.publish, is: 0}
  # A label is on the error frame only, and never in flight.
  - each:
      in: [$R/a, "$R/*"]
      var: route
      steps: [{send: p1, message: notice.publish, label: 900, value: {route: $route, body: {$bytes: hi}}}]
  - {do: notice.unsubscribe_all, on: p1}
  - count: {peer: p1, dir: down, message: notice.publish, label: 900, is: 1}
