# yaml-language-server: $schema=../schema.json
id: BASIC-TRANSFER-BODY
title: a body that is larger than a record is sent and received whole
proves: [T-44, T-45]
subject: client
time: real
first_level: transfer
needs: [queue, transfer]
budget_ms: 30000
vars:
  R: "queue://$REALM/a/b"
  large: {$repeat: {text: "01020304050607", times: 18000}} # three blocks, which all differ
steps:
  - connect: c1
  - {do: queue.send, on: c1, args: {route: $R, bytes: $large}, save: {a: message}}
  - {do: queue.receive, on: c1, args: {selector: $R, reservation_ms: 600000}, ok: {items: [{message: $a, bytes: $large}]}}
  - {do: queue.complete, args: {message: $a}}
