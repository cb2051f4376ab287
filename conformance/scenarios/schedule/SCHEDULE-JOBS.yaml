# yaml-language-server: $schema=../schema.json
id: SCHEDULE-JOBS
title: an occurrence during a restart becomes one job with its headers, which no later restart or DEFINE repeats
proves: [H-15, H-16, H-18]
refuses: [H-01, H-15, H-16, H-18]
codes: [SCHEDULE_INVALID_TARGET]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {limits: {session_idle_ms: 3600000, heartbeat_ms: 0}}}
vars:
  R: "schedule://$REALM/a/s/o"
  Q: "queue://$REALM/a/q"
  definition: {route: $R, cron: "1 0 * * *", payload: x, queue: $Q}
  job: {body: x, headers: {$set: [{key: fitz-schedule, value: $R}, {key: fitz-due, value: "2030-01-01T00:01:00Z"}]}}
steps:
  - peer: p1
  - {do: schedule.define, on: p1, args: {route: $R, cron: "@daily", payload: x, queue: "queue://$REALM/a/*"}, err: SCHEDULE_INVALID_TARGET}
  - {do: schedule.define, on: p1, args: {route: $R, cron: "@daily", payload: x, missed: all}, err: SCHEDULE_INVALID_TARGET}
  - {do: schedule.define, on: p1, args: {route: $R, cron: "@daily", payload: x, queue: $Q, single: true}, err: SCHEDULE_INVALID_TARGET}
  - {do: schedule.define, on: p1, args: $definition, ok: {next_at: 1893456060000, warning: ""}}
  - {do: schedule.create, on: p1, args: {route: $R, cron: "1 0 * * *", mode: 0, payload: x}, err: SCHEDULE_INVALID_TARGET}
  - {do: schedule.list_v2, on: p1, ok: {entries: [{route: $R, cron: "1 0 * * *", mode: broadcast, payload: x}]}}
  - advance: {s: 58}
  - stop_broker: b1
  - advance: {s: 3}
  - start_broker: b1
  - peer: p2
  - settle: all
  - {do: queue.peek, on: p2, args: {route: $Q}, ok: {messages: [$job]}}
  - restart_broker: b1
  - peer: p3
  - {do: schedule.define, on: p3, args: $definition}
  - advance: {s: 2}
  - {do: queue.peek, on: p3, args: {route: $Q}, ok: {messages: [$job]}}
  - do: schedule.describe
    on: p3
    ok: {next: {$absent: true}, schedules: [{route: $R, time_zone: UTC, queue: $Q, missed: once, misses: 0, next_at: 1893542460000}]}
  - {do: schedule.describe, on: p3, args: {after: $R}, ok: {schedules: []}}
