# yaml-language-server: $schema=../schema.json
id: SCHEDULE-SDK-PLAIN
title: definitions are created and cancelled at most once, and listed over all pages
proves: [H-20]
refuses: [H-20]
codes: [SCHEDULE_INVALID_CRON, SCHEDULE_BACKEND_ERROR]
subject: client
time: virtual
needs: [schedule]
vars: {R: "schedule://$REALM/a/b", large: {$repeat: {text: "00", times: 33000}}}
steps:
  - connect: c1
  - {do: schedule.list, on: c1, ok: {items: []}}
  - {do: schedule.create, on: c1, args: {route: $R/1, cron: "* * * * *", bytes: $large}}
  - {do: schedule.create, on: c1, args: {route: $R/2, cron: "5 4 * * *", bytes: $large, single: true}}
  - {do: schedule.create_many, on: c1, args: {entries: [{route: $R/4, cron: "0 0 1 1 *"}, {route: $R/3, cron: "0 * * * *", bytes: "0a", single: true}]}}
  - {do: schedule.cancel, on: c1, args: {route: $R/4}}
  - {do: schedule.create, on: c1, args: {route: $R/5, cron: "@reboot"}, err: SCHEDULE_INVALID_CRON}
  - {do: schedule.create, on: c1, args: {route: $R, cron: "* * * * *"}, err: config.invalid}
  - {do: schedule.create_many, on: c1, args: {entries: [{route: $R/5, cron: "* * * * *"}, {route: "$R/*", cron: "* * * * *"}]}, err: config.invalid}
  - {do: schedule.cancel, on: c1, args: {route: "$R/*"}, err: config.invalid}
  - answer: {link: c1, dir: up, message: schedule.create, form: refusal, value: {code: SCHEDULE_BACKEND_ERROR, message: full}}
  - {do: schedule.create, on: c1, args: {route: $R/5, cron: "* * * * *"}, err: {code: SCHEDULE_BACKEND_ERROR, outcome: rejected}}
  # A page is asked for again in the next session, a change is not.
  - drop: {link: c1, dir: up, message: schedule.list_v2, nth: 2}
  - drop: {link: c1, dir: up, message: schedule.cancel}
  - {start: schedule.list, on: c1, call: list}
  - {start: schedule.cancel, on: c1, call: cancel, args: {route: $R/3}}
  - settle: all
  - restart_broker: b1
  - {join: cancel, err: {code: conn.lost, outcome: unknown}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {join: list, ok: {items: [{route: $R/1, single: false}, {route: $R/2, single: true}, {route: $R/3, cron: "0 * * * *", bytes: "0a", single: true}]}}
  - answer: {link: c1, dir: up, message: schedule.list_v2, form: reply, value: {has_more: true, entries: []}}
  - {do: schedule.list, on: c1, err: protocol.violation}
  - answer: {link: c1, dir: up, message: schedule.list_v2, times: 2, form: reply, value: {has_more: true, continuation: same, entries: []}}
  - {do: schedule.list, on: c1, err: protocol.violation}
