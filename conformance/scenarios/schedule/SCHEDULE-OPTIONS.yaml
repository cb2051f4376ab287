# yaml-language-server: $schema=../schema.json
id: SCHEDULE-OPTIONS
title: a schedule gives its jobs their options, and an occurrence that overlaps counts as missed
proves: [H-21]
refuses: [H-21]
codes: [SCHEDULE_INVALID_TARGET]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {limits: {session_idle_ms: 3600000, heartbeat_ms: 0}}}
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
  S: "schedule://$REALM/a/s/o"
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: schedule.define, on: p, args: {route: $S, cron: "@daily", payload: x, priority: 1}, err: SCHEDULE_INVALID_TARGET}
  - {do: schedule.define, on: p, args: {route: $S, cron: "@daily", payload: x, queue: $R, replace: true}, err: SCHEDULE_INVALID_TARGET}
  - do: schedule.define
    on: p
    args: {route: $S, cron: "* * * * *", payload: x, queue: $R, max_attempts: 2, expires_after: 600500, priority: -3, group: g, unique: u, keep_finished: 9000}
  - restart_broker: b1
  - {peer: p2, capabilities: [lifecycle, job_control]}
  - repeat: {times: 2, steps: [{advance: {s: 61}}, {settle: all}]}
  - do: schedule.describe
    on: p2
    ok: {schedules: [{misses: 1, max_attempts: 2, expires_after: 600500, priority: -3, group: g, unique: u, keep_finished: 9000}]}
  - {do: queue.take, on: p2, args: $take, ok: {deliveries: [{body: x, max_attempts: 2}]}, save: {m: deliveries.0}}
  - set: {get: {route: $R, message_id: $m.message_id}}
  - {do: queue.get, on: p2, args: $get, ok: {record: {priority: -3, group: g, unique: u, expires_at: {$sum: [$m.sent_at, 600500]}}}}
  - {do: queue.settle, on: p2, args: {route: $R, settlements: [{message_id: $m.message_id, token: $m.token, sent_at: $m.sent_at, outcome: complete}]}}
  - {do: queue.get, on: p2, args: $get, ok: {record: {state: completed}}}
  # The missed occurrence is not made up.
  - advance: {s: 2}
  - {do: queue.info, on: p2, args: {route: $R}, ok: {ready: 0, blocked: 0}}
  - advance: {s: 60}
  - settle: all
  - {do: queue.take, on: p2, args: $take, ok: {deliveries: [{headers: {$contains: {key: fitz-due, value: "2030-01-01T00:03:00Z"}}}]}}
