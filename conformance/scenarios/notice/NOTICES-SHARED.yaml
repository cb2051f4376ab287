# yaml-language-server: $schema=../schema.json
id: NOTICES-SHARED
title: subscriptions of one pattern are one registration, and none is left behind
proves: [N-15, W-91, W-95]
subject: client
time: virtual
needs: [notice]
vars: {R: "notice://$REALM"}
steps:
  - connect: c1
  - {do: notice.subscribe, on: c1, as: s1, args: {selector: "$R/*"}}
  - {do: notice.subscribe, on: c1, as: s2, args: {selector: "$R/*"}}
  - {do: notice.publish, on: c1, args: {route: $R/a}}
  - {do: sub.read, of: s1, args: {n: 1}, ok: {items: [{route: $R/a}]}}
  - {do: sub.close, of: s1}
  - settle: all
  - {broker_stats: b1, is: {registrations: 1}}
  - {do: notice.publish, on: c1, args: {route: $R/b}}
  - {do: sub.read, of: s2, args: {n: 2}, ok: {items: [{route: $R/a}, {route: $R/b}]}}
  - {do: sub.close, of: s2}
  - settle: all
  - {broker_stats: b1, is: {registrations: 0}}
  # The id of a SUBSCRIBE that was given up comes with its reply.
  - mark: again
  - hold: {link: c1, dir: down, message: notice.subscribe, as: reply}
  - {start: notice.subscribe, on: c1, as: s3, args: {selector: "$R/*"}, call: given_up}
  - await: {link: c1, dir: down, message: notice.subscribe, at: read, since: again}
  - cancel: given_up
  - {join: given_up, cancelled: true}
  - release: reply
  - settle: all
  - {broker_stats: b1, is: {registrations: 0}}
