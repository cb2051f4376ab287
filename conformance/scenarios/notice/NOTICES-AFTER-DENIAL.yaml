# yaml-language-server: $schema=../schema.json
id: NOTICES-AFTER-DENIAL
title: after a denied notice the next publish to its route fails and sends nothing, and the one after it is sent
proves: [N-19]
refuses: [N-19]
codes: [NOTICE_UNAUTHORIZED]
auth: [token]
auth_reason: it is about tokens
subject: client
time: virtual
needs: [notice]
vars: {R: "notice://$REALM"}
steps:
  - {mint: some, permissions: ["$R/open#write"]}
  - {connect: c1, args: {token: $some}}
  - {do: notice.publish, on: c1, args: {route: $R/a}}
  - await: {link: c1, dir: down, message: notice.publish}
  - settle: all
  - {do: notice.publish, on: c1, args: {route: $R/open}}
  - {do: notice.publish, on: c1, args: {route: $R/a}, err: {code: notice.unauthorized, class: Unauthorized, outcome: rejected}}
  - count: {link: c1, dir: up, message: notice.publish, where: {route: $R/a}, is: 1}
  - {do: notice.publish, on: c1, args: {route: $R/a}}
  - await: {link: c1, dir: down, message: notice.publish, n: 2}
  # A flush has told the program, and does not count the publish that failed.
  - {do: notice.flush, on: c1, ok: {refusals: [{route: $R/a, code: notice.unauthorized, count: 2}]}}
  - {do: notice.publish, on: c1, args: {route: $R/a}}
  - await: {link: c1, dir: down, message: notice.publish, n: 3}
  - settle: all
  # The next session may have other permissions.
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - repeat: {times: 4, steps: [{advance: {ms: 500}}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - {do: notice.publish, on: c1, args: {route: $R/a}}
  - await: {link: c1, dir: down, message: notice.publish, n: 4}
  # Another rejection says nothing about the next publish.
  - {connect: c2, args: {token: $some}}
  - answer: {link: c2, dir: up, message: notice.publish, form: refusal, value: {code: NOTICE_BUSY, message: "full: $R/open"}}
  - {do: notice.publish, on: c2, args: {route: $R/open}}
  - await: {link: c2, dir: down, message: notice.publish}
  - settle: all
  - {do: notice.publish, on: c2, args: {route: $R/open}}
