# yaml-language-server: $schema=../schema.json
id: SCHEDULE-PLAIN
title: without negotiation the errors of a schedule are plain where existing clients expect it
proves: [C-09]
refuses: [C-09]
subject: broker
time: real
auth: [token]
auth_reason: it is about tokens too
vars: {R: "schedule://$REALM/a/s/o", bad: {route: $R, cron: never, mode: 0, payload: x}, good: {route: "${R}2", cron: "0 0 1 1 *", mode: 0, payload: x}}
steps:
  - {mint: narrow, permissions: ["$R#*"]}
  - {peer: old, token: $narrow, negotiate: false, labels: false}
  - {peer: labelled, token: $narrow, negotiate: false}
  - each:
      in: [{on: old, ingress: plain}, {on: labelled, ingress: coded}]
      var: row
      steps:
        - {do: schedule.create, on: $row.on, args: $bad, err: {envelope: plain}}
        - {do: schedule.create_batch, on: $row.on, args: {entries: [$bad]}, err: {envelope: plain}}
        - {do: schedule.create, on: $row.on, args: $good, err: {envelope: $row.ingress, text: "unauthorized: permission denied"}}
        - {do: schedule.create_batch, on: $row.on, args: {entries: [$good]}, err: {envelope: $row.ingress, text: "unauthorized: permission denied"}}
        - {do: schedule.cancel, on: $row.on, args: {route: "schedule://a"}, err: {envelope: $row.ingress}}
        - {do: schedule.subscribe, on: $row.on, args: {selector: "schedule://a"}, err: {envelope: $row.ingress}}
        - {do: schedule.list, on: $row.on, err: {envelope: coded, code: SCHEDULE_UNAUTHORIZED}}
