# yaml-language-server: $schema=../schema.json
id: SCHEDULE-DELIVERY
title: an occurrence goes to every matching registration or to one in turn, and is over when nobody takes it
proves: [H-02, H-08, H-09, H-10, H-11]
refuses: [H-11, W-93]
codes: [SCHEDULE_INVALID_SUBSCRIPTION_PATTERN, SCHEDULE_SUBSCRIPTION_LIMIT]
subject: broker
time: virtual
broker: {settings: {limits: {session_idle_ms: 3600000}}}
vars: {R: "schedule://$REALM/a/s"}
steps:
  - peer: p1
  - {do: schedule.create, on: p1, args: {route: $R/all, cron: "* * * * *", mode: broadcast, payload: all}}
  - {do: schedule.create, on: p1, args: {route: $R/one, cron: "* * * * *", mode: single, payload: one}}
  - advance: {s: 61}
  - {do: schedule.subscribe, on: p1, args: {selector: "schedule://*/a/*/*"}, save: {x: subscription_id}}
  - {do: schedule.subscribe, on: p1, args: {selector: "schedule://$REALM/**"}, save: {y: subscription_id}}
  - {do: schedule.subscribe, on: p1, args: {selector: "schedule://**/s/*"}, save: {z: subscription_id}}
  - {do: schedule.subscribe, on: p1, args: {selector: $R/other}}
  - each: {in: [$R, "$R/a*", "$R/o/*"], var: bad, steps: [{do: schedule.subscribe, on: p1, args: {selector: $bad}, err: SCHEDULE_INVALID_SUBSCRIPTION_PATTERN}]}
  - advance: {ms: 58999}
  - count: {peer: p1, dir: down, message: schedule.notify, is: 0}
  - advance: {ms: 1001}
  - count: {peer: p1, dir: down, message: schedule.notify, is: 4}
  - advance: {s: 120}
  - each:
      in: [$x, $y, $z]
      var: id
      steps:
        - count: {peer: p1, dir: down, message: schedule.notify, where: {subscription_id: $id, concrete_route: $R/all, payload: all}, is: 3}
        - count: {peer: p1, dir: down, message: schedule.notify, where: {subscription_id: $id, concrete_route: $R/one, payload: one}, is: 1}
  - {do: schedule.cancel, on: p1, args: {route: $R/one}}
  - {do: schedule.unsubscribe, on: p1, args: {selector: "schedule://$REALM/**"}}
  - advance: {s: 60}
  - count: {peer: p1, dir: down, message: schedule.notify, is: 14}
  - peer: p2
  - {send: p2, records: {$list: {times: $bound.wildcard_subs_per_session_max, var: i, value: {message: schedule.subscribe, value: {selector: "schedule://$REALM/w$i/**"}}}}}
  - {do: schedule.subscribe, on: p2, args: {selector: "schedule://**"}, err: SCHEDULE_SUBSCRIPTION_LIMIT}
