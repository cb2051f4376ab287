# yaml-language-server: $schema=../schema.json
id: NOTICE-DENIED
title: a PUBLISH without permission gets an error frame in every session, and families hear nothing of each other
proves: [N-04, N-11]
refuses: [N-04, N-02]
codes: [NOTICE_UNAUTHORIZED]
auth: [token]
auth_reason: it is about tokens
subject: broker
time: real
vars: {R: "notice://$REALM"}
steps:
  - {mint: reader, permissions: ["$R/a/**#read"]}
  - {mint: stranger, family: ops}
  - {peer: p1, token: $reader}
  - {peer: p2, token: $reader, negotiate: false, labels: false}
  - {peer: p3, token: $stranger}
  - {do: notice.subscribe, on: p1, args: {pattern: "$R/a/**"}}
  - {do: notice.subscribe, on: p1, args: {pattern: "$R/**"}, err: NOTICE_UNAUTHORIZED}
  - set: {long: {$repeat: {text: x, times: $bound.error_message_max}}}
  - {send: p1, message: notice.publish, value: {route: $R/$long, body: {$bytes: hi}}}
  - each: {in: [p3, p2, p1], var: p, steps: [{send: $p, message: notice.publish, value: {route: $R/a, body: {$bytes: hi}}}, {do: notice.unsubscribe, on: $p, args: {subscription_id: 0}}]}
  - each:
      in: [{peer: p1, route: ": $R/a"}, {peer: p1, route: ""}, {peer: p2, route: ""}]
      var: row
      steps:
        - count: {peer: $row.peer, dir: down, message: notice.publish, where: {code: NOTICE_UNAUTHORIZED, message: "unauthorized: permission denied${row.route}"}, is: 1}
  - count: {peer: p1, dir: down, message: notice.notify, is: 0}
