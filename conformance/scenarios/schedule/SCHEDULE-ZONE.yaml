# yaml-language-server: $schema=../schema.json
id: SCHEDULE-ZONE
title: an expression is read in its zone, a skipped time fires after the jump, and only a session that asks gets the due time
proves: [H-14, H-19]
refuses: [H-14, H-19]
codes: [SCHEDULE_INVALID_CRON]
subject: broker
time: virtual
broker: {settings: {limits: {session_idle_ms: 3600000, heartbeat_ms: 0}}}
vars: {R: "schedule://$REALM/a/s"}
steps:
  - peer: plain
  - {peer: asks, capabilities: [lifecycle, schedule_jobs]}
  - each: {in: [plain, asks], var: p, steps: [{do: schedule.subscribe, on: $p, args: {selector: "$R/*"}}]}
  - {do: schedule.create, on: plain, args: {route: $R/bad, cron: "CRON_TZ=Mars/Olympus * * * * *", mode: 0, payload: ""}, err: SCHEDULE_INVALID_CRON}
  - {do: schedule.define, on: asks, args: {route: $R/bad, cron: "TZ=UTC @daily", payload: "", time_zone: Asia/Tokyo}, err: SCHEDULE_INVALID_CRON}
  - {do: schedule.create, on: plain, args: {route: $R/prefix, cron: "CRON_TZ=Asia/Kathmandu 46 5 * * *", mode: 0, payload: x}}
  - {do: schedule.define, on: asks, args: {route: $R/skipped, cron: "30 2 31 MAR *", payload: y, time_zone: Europe/Berlin}, ok: {next_at: 1901149200000}}
  - advance: {s: 61}
  - count: {peer: plain, dir: down, message: schedule.notify, where: {concrete_route: $R/prefix, payload: x}, is: 1}
  - count: {peer: asks, dir: down, message: schedule.due, where: {concrete_route: $R/prefix, due_at: 1893456060000, payload: x}, is: 1}
  # To 00:59:58 UTC on 31 March, two seconds before Berlin jumps from 02:00 to 03:00.
  - wall: {ms: 7693137000, side: broker}
  - advance: {s: 3}
  - count: {peer: asks, dir: down, message: schedule.due, where: {concrete_route: $R/skipped, due_at: 1901149200000}, is: 1}
  - count: {peer: plain, dir: down, message: schedule.due, is: 0}
  - count: {peer: asks, dir: down, message: schedule.notify, is: 0}
