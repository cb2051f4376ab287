# yaml-language-server: $schema=../schema.json
id: SCHEDULE-DENIED
title: a batch needs the permission for each of its routes, a queue for writing, a listing for all, and families share no definition
proves: [A-24]
refuses: [A-37, H-03, H-15, H-18]
codes: [SCHEDULE_UNAUTHORIZED]
auth: [token]
auth_reason: it is about tokens
subject: broker
time: virtual
broker: {settings: {limits: {session_idle_ms: 3600000}}}
vars:
  R: "schedule://$REALM"
  own: {route: $R/a/s/o, cron: "* * * * *", mode: broadcast, payload: x}
  foreign: {route: $R/b/s/o, cron: "* * * * *", mode: broadcast, payload: x}
  denied: {code: SCHEDULE_UNAUTHORIZED, text: "unauthorized: permission denied"}
steps:
  - {mint: reads, permissions: ["schedule://**#read"]}
  - {mint: writes, permissions: ["$R/a/**#*", "queue://$REALM/a/own#write", "queue://$REALM/a/foreign#read"]}
  - {mint: other, family: ops}
  - {peer: reader, token: $reads}
  - {peer: writer, token: $writes}
  - {peer: stranger, token: $other}
  - each: {in: [reader, stranger], var: p, steps: [{do: schedule.subscribe, on: $p, args: {selector: "$R/**"}}]}
  - {do: schedule.subscribe, on: writer, args: {selector: "$R/**"}, err: $denied}
  - {do: schedule.create, on: reader, args: $own, err: $denied}
  - {do: schedule.create_batch, on: writer, args: {entries: [$own, $foreign]}, err: $denied}
  - {do: schedule.define, on: writer, args: {route: $own.route, cron: "@daily", payload: x, queue: "queue://$REALM/a/foreign"}, err: $denied}
  - {do: schedule.list, on: reader, ok: {total: 0}}
  - {do: schedule.define, on: writer, args: {route: $own.route, cron: "@daily", payload: x, queue: "queue://$REALM/a/own"}}
  - {do: schedule.cancel, on: writer, args: {route: $own.route}}
  - {do: schedule.describe, on: writer, err: $denied}
  - {do: schedule.create_batch, on: writer, args: {entries: [$own]}}
  - {do: schedule.list, on: writer, err: $denied}
  - {do: schedule.list_v2, on: writer, err: $denied}
  - {do: schedule.cancel, on: reader, args: {route: $own.route}, err: $denied}
  - {do: schedule.list, on: stranger, ok: {total: 0}}
  - {do: schedule.cancel, on: stranger, args: {route: $own.route}}
  - advance: {s: 61}
  - {expect: reader, message: schedule.notify}
  - count: {peer: stranger, dir: down, message: schedule.notify, is: 0}
