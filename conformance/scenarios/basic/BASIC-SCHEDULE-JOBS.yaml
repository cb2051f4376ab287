# yaml-language-server: $schema=../schema.json
id: BASIC-SCHEDULE-JOBS
title: a definition with a queue makes a job with its payload
proves: [H-22]
subject: client
time: real
first_level: schedule
needs: [schedule, queue, methods]
budget_ms: 30000
vars: {R: "schedule://$REALM/a/b/c", Q: "queue://$REALM/a/b"}
steps:
  - connect: c1
  # A failed case leaves the definition behind, so its jobs expire.
  - {do: method.call, on: c1, args: {method: schedule.define, values: {route: $R, cron: "@every 1s", payload: a, queue: $Q, expires_after: "60000"}}}
  - {do: queue.receive, on: c1, args: {selector: $Q, wait_ms: 20000}, ok: {items: [{bytes: "61", headers: {fitz-schedule: $R}}]}}
  - {do: schedule.cancel, on: c1, args: {route: $R}}
