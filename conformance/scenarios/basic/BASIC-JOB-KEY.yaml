# yaml-language-server: $schema=../schema.json
id: BASIC-JOB-KEY
title: a send that is repeated with its idempotency key stores one job
proves: [Q-30]
subject: client
time: real
first_level: job
needs: [methods]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - peer: p
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: a, key: k1}}, save: {a: values}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: a, key: k1}}, ok: {values: $a}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: b, key: k2}}, save: {b: values}}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [{id: $a, body: a}, {id: $b, body: b}]}}
