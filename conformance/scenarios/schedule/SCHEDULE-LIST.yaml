# yaml-language-server: $schema=../schema.json
id: SCHEDULE-LIST
title: both listings are ordered by the bytes of routes, and their pages end at limit, bound and bytes
proves: [H-04, H-05]
refuses: [H-04]
codes: [SCHEDULE_PARSE_ERROR]
subject: broker
time: virtual
auth: [anonymous]
auth_reason: it is long, and a token plays no part in it
vars: {R: "schedule://r", cron: "0 0 * * *", large: {$repeat: {text: x, times: 40000}}, a: {route: $R/a-/s/o}, b: {route: $R/a/s/o}, c: {route: $R/b/s/o}}
steps:
  - peer: p1
  - {do: schedule.list_v2, on: p1, ok: {has_more: false, entries: []}}
  - each: {in: [$c, $a, $b], var: e, steps: [{do: schedule.create, on: p1, args: {route: $e.route, cron: $cron, mode: 0, payload: ""}}]}
  - {do: schedule.list, on: p1, ok: {total: 3, entries: [$a, $b, $c]}}
  - {do: schedule.list, on: p1, args: {offset: 1, limit: 1}, ok: {total: 3, entries: [$b]}}
  - {do: schedule.list, on: p1, args: {offset: 3}, ok: {total: 3, entries: []}}
  - {do: schedule.list_v2, on: p1, args: {limit: 2}, ok: {has_more: true, continuation: "schedule-list-v1:1:$b.route", entries: [$a, $b]}, save: {next: continuation}}
  - {do: schedule.cancel, on: p1, args: {route: $b.route}}
  - {do: schedule.list_v2, on: p1, args: {continuation: $next, limit: 1}, ok: {has_more: false, entries: [$c]}}
  - each: {in: ["other:1:$b.route", "schedule-list-v1:1:", ""], var: text, steps: [{do: schedule.list_v2, on: p1, args: {continuation: $text}, ok: {entries: [$a, $c]}}]}
  - {send: p1, message: schedule.list, value: {offset: 0, limit: 1}, append: "00"}
  - {expect: p1, message: schedule.list, where: {code: SCHEDULE_PARSE_ERROR}}
  - repeat:
      times: 4
      var: k
      steps: [{do: schedule.create_batch, on: p1, args: {entries: {$list: {times: $bound.schedule_batch_max, var: i, value: {route: $R/c/$k/$i, cron: $cron, mode: 0, payload: ""}}}}}]
  - each: {in: [{}, {offset: 0}], var: args, steps: [{do: schedule.list, on: p1, args: $args, ok: {entries: {$len: $bound.schedule_list_default}}}]}
  - each: {in: [0, 5000], var: limit, steps: [{do: schedule.list, on: p1, args: {limit: $limit}, ok: {entries: {$len: $bound.schedule_list_page_max}}}]}
  - each: {in: [{}, {limit: 0}], var: args, steps: [{do: schedule.list_v2, on: p1, args: $args, ok: {entries: {$len: $bound.schedule_list_default}}}]}
  - {do: schedule.list_v2, on: p1, args: {limit: 5000}, ok: {has_more: true, entries: {$len: $bound.schedule_list_page_max}}}
  - each: {in: [$a, $c], var: e, steps: [{do: schedule.create, on: p1, args: {route: $e.route, cron: $cron, mode: 0, payload: $large}}]}
  - {do: schedule.list, on: p1, ok: {entries: [$a]}}
  - {do: schedule.list_v2, on: p1, ok: {has_more: true, entries: [$a]}}
