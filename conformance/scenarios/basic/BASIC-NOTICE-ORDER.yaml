# yaml-language-server: $schema=../schema.json
id: BASIC-NOTICE-ORDER
title: published notices reach the subscriptions that match them, unchanged and in order
proves: [N-12, N-13, N-14]
subject: client
time: real
first_level: notice
needs: [notice]
budget_ms: 30000
vars: {R: "notice://$REALM"}
steps:
  - connect: c1
  - connect: c2
  - {do: notice.subscribe, on: c1, as: all, args: {selector: "$R/**"}}
  - {do: notice.subscribe, on: c1, as: one, args: {selector: $R/b}}
  - {do: notice.publish, on: c2, args: {route: $R/a, bytes: "00ff"}}
  - {do: notice.publish, on: c2, args: {route: $R/b}}
  - {do: notice.flush, on: c2, ok: {refusals: []}}
  - {do: sub.read, of: all, args: {n: 2}, ok: {items: [{route: $R/a, bytes: "00ff"}, {route: $R/b, bytes: ""}]}}
  - {do: sub.read, of: one, ok: {items: [{route: $R/b}]}}
