# yaml-language-server: $schema=../schema.json
id: NOTICE-MATCHES
title: wildcards match at any depth, and nothing else does
proves: [N-01, N-02]
refuses: [N-02]
time: virtual
subject: broker
vars: {R: "notice://$REALM"}
steps:
  - peer: p1
  - each:
      in:
        - {pattern: "a/**", route: a, n: 1}
        - {pattern: "a/*", route: a, n: 0}
        - {pattern: "a/*", route: a/b/c, n: 0}
        - {pattern: "a/**/c", route: a/c, n: 1}
        - {pattern: "a/**/c", route: a/c/b/c, n: 1}
        - {pattern: "a/**/c", route: a/c/b, n: 0}
        - {pattern: "**/x/**", route: x/x/x, n: 1}
      var: row
      steps:
        - {do: notice.subscribe, on: p1, args: {pattern: "$R/${row.pattern}"}, save: {id: subscription_id}}
        - {send: p1, message: notice.publish, value: {route: "$R/${row.route}", body: {$bytes: hi}}}
        - {do: notice.unsubscribe, on: p1, args: {subscription_id: $id}}
        - count: {peer: p1, dir: down, message: notice.notify, where: {subscription_id: $id}, is: $row.n}
