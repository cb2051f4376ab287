# yaml-language-server: $schema=../schema.json
id: NOTICE-LARGEST
title: the largest body arrives, and one byte more is refused
proves: [N-05, N-11]
refuses: [N-05]
codes: [NOTICE_INVALID_ROUTE]
time: virtual
subject: broker
vars: {R: "notice://$REALM"}
steps:
  - peer: p1
  # With virtual time no other case has this broker, so that the route can have a known length: 10 bytes.
  - {do: notice.subscribe, on: p1, args: {pattern: "notice://a"}}
  - set: {most: {$sum: [$bound.notice_body_max, -10]}}
  - set: {body: {$repeat: {text: x, times: $most}}}
  - {send: p1, message: notice.publish, value: {route: "notice://a", body: {$bytes: $body}}}
  - {send: p1, message: notice.publish, value: {route: "notice://a", body: {$bytes: "${body}x"}}}
  - {do: notice.unsubscribe, on: p1, args: {subscription_id: 0}}
  - count: {peer: p1, dir: down, message: notice.notify, is: 1}
  - count: {peer: p1, dir: down, message: notice.notify, where: {body: {$len: $most}}, is: 1}
  - count: {peer: p1, dir: down, message: notice.publish, where: {code: NOTICE_INVALID_ROUTE, message: {$re: ": notice://a$$"}}, is: 1}
