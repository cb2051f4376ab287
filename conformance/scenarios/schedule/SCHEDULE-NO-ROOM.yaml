# yaml-language-server: $schema=../schema.json
id: SCHEDULE-NO-ROOM
title: a session without room refuses an occurrence, which is then over, and keeps its registration
proves: [H-09, H-10, W-83]
refuses: [H-09]
subject: broker
time: virtual
broker: {settings: {limits: {session_notify_bytes_max: 8192, session_idle_ms: 3600000}}}
vars: {R: "schedule://$REALM/a/s", large: {$repeat: {text: x, times: 8192}}}
steps:
  - peer: p1
  - {do: schedule.subscribe, on: p1, args: {selector: "$R/*"}}
  - {do: schedule.create, on: p1, args: {route: $R/one, cron: "* * * * *", mode: single, payload: $large}}
  - advance: {s: 61}
  - {do: schedule.create, on: p1, args: {route: $R/one, cron: "* * * * *", mode: single, payload: small}}
  - advance: {s: 60}
  - {expect: p1, message: schedule.notify, where: {payload: small}, next: true}
  - count: {peer: p1, dir: down, message: schedule.notify, is: 1}
