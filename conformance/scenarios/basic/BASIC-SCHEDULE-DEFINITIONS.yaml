# yaml-language-server: $schema=../schema.json
id: BASIC-SCHEDULE-DEFINITIONS
title: a definition is created, listed and cancelled, and an invalid expression is rejected
proves: [H-20]
refuses: [H-20]
codes: [SCHEDULE_INVALID_CRON]
subject: client
time: real
first_level: schedule
needs: [schedule]
budget_ms: 30000
vars: {R: "schedule://$REALM/a/b/c"}
steps:
  - connect: c1
  - {do: schedule.create, on: c1, args: {route: $R, cron: "@reboot"}, err: SCHEDULE_INVALID_CRON}
  - {do: schedule.create, on: c1, args: {route: $R, cron: "5 4 1 1 *", bytes: "0a", single: true}}
  # The list also has the definitions of other realms.
  - {do: schedule.list, on: c1, ok: {items: {$contains: {route: $R, cron: "5 4 1 1 *", bytes: "0a", single: true}}}}
  - {do: schedule.cancel, on: c1, args: {route: $R}}
  - {do: schedule.list, on: c1, ok: {items: {$not: {$contains: {route: $R}}}}}
