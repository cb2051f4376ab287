# yaml-language-server: $schema=../schema.json
id: BASIC-NOTICE-CLOSE
title: closing a subscription unsubscribes it, and the others continue
proves: [N-14]
subject: client
time: real
first_level: notice
needs: [notice]
budget_ms: 30000
vars: {R: "notice://$REALM"}
steps:
  - connect: c1
  - {do: notice.subscribe, on: c1, as: s1, args: {selector: "$R/*"}}
  - {do: notice.subscribe, on: c1, as: s2, args: {selector: $R/a}}
  - {do: sub.close, of: s1}
  - await: {link: c1, dir: up, message: notice.unsubscribe, where: {subscription_id: {$min: 1}}}
  - {do: notice.publish, on: c1, args: {route: $R/a, bytes: "01"}}
  - {do: sub.read, of: s2, ok: {items: [{route: $R/a, bytes: "01"}]}}
