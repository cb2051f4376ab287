# yaml-language-server: $schema=../schema.json
id: SCHEDULE-DEFINE
title: a definition is replaced and cancelled, a batch is stored whole or not at all, and each mistake and bound has its code
proves: [H-01, H-02, H-03, H-13]
refuses: [H-01, H-03, H-13]
codes: [SCHEDULE_PARSE_ERROR, SCHEDULE_INVALID_DELIVERY_MODE, SCHEDULE_INVALID_CRON, SCHEDULE_LIMIT]
subject: broker
time: virtual
broker: {settings: {limits: {schedules_per_family_max: 3, schedule_family_bytes_max: 70000}}}
vars:
  R: "schedule://r/a/s" # 18 bytes with an operation
  cron: "0 0 * * *"
  a: {route: $R/a, cron: $cron, mode: broadcast, payload: x}
  b: {route: $R/b, cron: $cron, mode: single, payload: ""}
  c: {route: $R/c, cron: $cron, mode: broadcast, payload: x}
  d: {route: $R/d, cron: $cron, mode: broadcast, payload: x}
  most: {$repeat: {text: x, times: {$sum: [$bound.schedule_entry_bytes_max, -18, -9]}}}
steps:
  - peer: p1
  - each:
      in:
        - {entry: {route: $R, cron: $cron, mode: 0, payload: x}, err: SCHEDULE_PARSE_ERROR}
        - {entry: {route: "$R/*", cron: $cron, mode: 0, payload: x}, err: SCHEDULE_PARSE_ERROR}
        - {entry: {route: $R/b, cron: $cron, mode: 0, payload: "${most}x"}, err: SCHEDULE_PARSE_ERROR}
        - {entry: {route: $R/b, cron: $cron, mode: 2, payload: x}, err: SCHEDULE_INVALID_DELIVERY_MODE}
        - {entry: {route: $R/b, cron: never, mode: 0, payload: x}, err: SCHEDULE_INVALID_CRON}
      var: row
      steps:
        - {do: schedule.create, on: p1, args: $row.entry, err: $row.err}
        - {do: schedule.create_batch, on: p1, args: {entries: [$a, $row.entry]}, err: $row.err}
  - set: {too_many: {$list: {times: {$sum: [$bound.schedule_batch_max, 1]}, var: i, value: {route: $R/$i, cron: $cron, mode: 0, payload: x}}}}
  - each: {in: [[], [$a, $b, $a], $too_many], var: entries, steps: [{do: schedule.create_batch, on: p1, args: {entries: $entries}, err: SCHEDULE_PARSE_ERROR}]}
  - {do: schedule.create_batch, on: p1, args: {entries: [$a, $b, $c, $d]}, err: SCHEDULE_LIMIT}
  - {do: schedule.list, on: p1, ok: {total: 0, entries: []}}
  - {do: schedule.create_batch, on: p1, args: {entries: [$c, $a, $b]}}
  - {do: schedule.create, on: p1, args: $d, err: SCHEDULE_LIMIT}
  - {do: schedule.create, on: p1, args: {route: $R/a, cron: "1 1 * * *", mode: single, payload: $most}}
  - repeat: {times: 2, steps: [{do: schedule.cancel, on: p1, args: {route: $R/c}}]}
  - {do: schedule.cancel, on: p1, args: {route: "$R/*"}, err: SCHEDULE_PARSE_ERROR}
  - {do: schedule.list, on: p1, ok: {total: 2, entries: [{route: $R/a, cron: "1 1 * * *", mode: single, payload: $most}, $b]}}
  - set: {large: {route: $R/d, cron: $cron, mode: 0, payload: $most}}
  - {do: schedule.create, on: p1, args: $large, err: SCHEDULE_LIMIT}
  - {do: schedule.create, on: p1, args: $a}
  - {do: schedule.create, on: p1, args: $large}
