# yaml-language-server: $schema=../schema.json
id: BASIC-FLOW-SLEEP
title: a sleep suspends its job, and is over in the next delivery
proves: [Q-151]
subject: client
time: real
first_level: flow
needs: [queue]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - set: {take: {selector: $R, wait_ms: 30000, reservation_ms: 600000}}
  - {do: queue.send, on: c1, args: {route: $R}, save: {a: message}}
  - {do: queue.receive, on: c1, args: $take, ok: {items: [{message: $a}]}}
  - {do: queue.sleep, args: {message: $a, name: nap, delay_ms: 1000}, ok: {state: suspended}}
  - {do: queue.receive, on: c1, args: $take, ok: {items: [{message: $a, attempt: 1}]}}
  - {do: queue.sleep, args: {message: $a, name: nap, delay_ms: 1000}, ok: {state: done}}
