# yaml-language-server: $schema=../schema.json
id: NOTICE-FULL
title: a publish for which the mailbox of the family has no room is refused whole
proves: [N-10]
refuses: [N-04, N-07]
codes: [NOTICE_BUSY]
time: virtual
broker: {settings: {limits: {domain_mailbox_bytes_max: 4096}}}
subject: broker
vars: {R: "notice://$REALM"}
steps:
  - peer: p1
  - {peer: p2, negotiate: false, labels: false}
  - {do: notice.subscribe, on: p1, args: {pattern: "$R/*"}}
  - set: {body: {$repeat: {text: x, times: 4096}}}
  - each:
      in: [p2, p1]
      var: p
      steps:
        - {send: $p, message: notice.publish, value: {route: $R/large, body: {$bytes: $body}}}
        - {send: $p, message: notice.publish, value: {route: $R/small, body: {$bytes: hi}}}
        - {do: notice.unsubscribe, on: $p, args: {subscription_id: 0}}
  - count: {peer: p1, dir: down, message: notice.publish, where: {code: NOTICE_BUSY, message: "family mailbox full: $R/large"}, is: 1}
  - count: {peer: p2, dir: down, message: notice.publish, is: 0}
  - count: {peer: p1, dir: down, message: notice.notify, is: 2}
