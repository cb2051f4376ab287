# yaml-language-server: $schema=../schema.json
id: SCHEDULE-MISSED
title: after downtime or a full queue the policy chooses the jobs, and the other occurrences count as missed
proves: [H-17]
refuses: [H-17]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {limits: {session_idle_ms: 3600000, heartbeat_ms: 0, schedule_catch_up_max: 2, queue_depth_max: 2}}}
vars:
  R: "schedule://$REALM/a/s"
  Q: "queue://$REALM/a"
  at4: {headers: {$contains: [{value: "2030-01-01T00:04:00Z"}]}}
  at6: {headers: {$contains: [{value: "2030-01-01T00:06:00Z"}]}}
  at8: {headers: {$contains: [{value: "2030-01-01T00:08:00Z"}]}}
steps:
  - peer: p1
  - each:
      in: [all, once, skip]
      var: policy
      steps: [{do: schedule.define, on: p1, args: {route: $R/$policy, cron: "*/2 * * * *", payload: x, queue: $Q/$policy, missed: $policy}}]
  - stop_broker: b1
  - advance: {s: 470}
  - start_broker: b1
  - peer: p2
  - settle: all
  - {do: queue.peek, on: p2, args: {route: $Q/all}, ok: {messages: [$at4, $at6]}, save: {oldest: messages.0.id}}
  - {do: queue.peek, on: p2, args: {route: $Q/once}, ok: {messages: [$at6]}}
  - {do: queue.peek, on: p2, args: {route: $Q/skip}, ok: {messages: []}}
  # The first queue is full at 00:08.
  - advance: {s: 15}
  - {do: queue.peek, on: p2, args: {route: $Q/skip}, ok: {messages: [$at8]}}
  - {do: queue.remove, on: p2, args: {route: $Q/all, message_id: $oldest}}
  - advance: {s: 2}
  - {do: queue.peek, on: p2, args: {route: $Q/all}, ok: {messages: [$at6, $at8]}}
  - {do: schedule.describe, on: p2, ok: {schedules: [{misses: 1}, {misses: 2}, {misses: 3}]}}
