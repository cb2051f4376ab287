# yaml-language-server: $schema=../schema.json
id: NOTICE-NO-ROOM
title: a receiver without room loses the notice and keeps its registration and its session
proves: [N-08, N-16, W-83]
refuses: [N-08]
time: virtual
labels: [on, off]
broker: {settings: {limits: {session_notify_bytes_max: 8192}}}
subject: broker
vars: {R: "notice://$REALM"}
steps:
  - peer: p1
  - {do: notice.subscribe, on: p1, args: {pattern: "$R/*"}}
  - set: {body: {$repeat: {text: x, times: 8192}}}
  - {send: p1, message: notice.publish, value: {route: $R/large, body: {$bytes: $body}}}
  - {send: p1, message: notice.publish, value: {route: $R/small, body: {$bytes: hi}}}
  - {do: notice.unsubscribe, on: p1, args: {subscription_id: 0}}
  - count: {peer: p1, dir: down, message: notice.notify, is: 1}
  - count: {peer: p1, dir: down, message: notice.notify, where: {concrete_route: $R/small}, is: 1}
  - count: {peer: p1, dir: down, message: session.sub_ended, is: 0}
  - {count: {peer: p1, dir: down, message: notice.lost, where: {count: 1}, is: 1}, when: {labels: on}}
  - {count: {peer: p1, dir: down, message: notice.lost, is: 0}, when: {labels: off}}
