# yaml-language-server: $schema=../schema.json
id: NOTICES-LEAVING
title: a client has its notices confirmed before it leaves or closes a session
proves: [N-12]
subject: client
time: virtual
needs: [notice]
vars: {R: "notice://$REALM"}
steps:
  - connect: c1
  - {do: notice.publish, on: c1, args: {route: $R/a}}
  - {inject: c1, dir: down, message: session.goaway, value: {grace_ms: 1000, code: 9202, reason: replaced}}
  - event: {of: c1, ev: client.state, where: {state: draining}}
  - advance: {ms: 500}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - repeat: {times: 4, steps: [{advance: {ms: 500}}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {do: notice.flush, on: c1, ok: {refusals: []}}
  - hold: {link: c1, dir: down, message: notice.unsubscribe, as: barrier}
  - {do: notice.publish, on: c1, args: {route: $R/b}}
  - {start: client.close, on: c1, call: close}
  - settle: all
  - pending: close
  - release: barrier
  - join: close
  - count: {link: c1, dir: up, message: notice.publish, is: 2}
