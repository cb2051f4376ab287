# yaml-language-server: $schema=../schema.json
id: NOTICES-UNCONFIRMED
title: a flush fails once when a session has ended with unconfirmed notices, which are not sent again
proves: [N-12, N-13]
refuses: [N-13]
codes: [conn.lost]
subject: client
time: virtual
needs: [notice]
vars: {R: "notice://$REALM"}
steps:
  - connect: c1
  - answer: {link: c1, dir: up, message: notice.publish, form: refusal, value: {code: NOTICE_BUSY, message: full}}
  - {do: notice.publish, on: c1, args: {route: $R/a}}
  - await: {link: c1, dir: down, message: notice.publish}
  - settle: all
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - repeat: {times: 4, steps: [{advance: {ms: 500}}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {do: notice.flush, on: c1, err: {code: conn.lost, outcome: unknown}}
  - {do: notice.flush, on: c1, ok: {refusals: [{route: "", code: notice.busy, count: 1}]}}
  - mark: second
  - drop: {link: c1, dir: down, message: notice.unsubscribe}
  - {do: notice.publish, on: c1, args: {route: $R/b}}
  - {start: notice.flush, on: c1, call: flush}
  - await: {link: c1, dir: down, message: notice.unsubscribe, at: read}
  - settle: all
  - pending: flush
  - cut: c1
  - {join: flush, err: {code: conn.lost, outcome: unknown}}
  # Without a session a publish waits for the next one.
  - {start: notice.publish, on: c1, args: {route: $R/c}, call: later}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - repeat: {times: 4, steps: [{advance: {ms: 500}}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 3}}
  - settle: all
  - join: later
  - {do: notice.flush, on: c1, ok: {refusals: []}}
  - count: {link: c1, dir: up, message: notice.publish, since: second, is: 2}
