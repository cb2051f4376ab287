# yaml-language-server: $schema=../schema.json
id: BASIC-FLOW-STEP
title: a finished step does not run again in the next attempt, and a failed one does
proves: [Q-150]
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
  - {do: queue.step, args: {message: $a, name: charge, bytes: "01"}, ok: {ran: true, bytes: "01"}}
  - {do: queue.step, args: {message: $a, name: empty}, ok: {ran: true, bytes: ""}}
  - {do: queue.step, args: {message: $a, name: ship, fail: closed}, ok: {ran: true, failed: true}}
  - {do: queue.retry, args: {message: $a, reason: closed, delay_ms: 1}}
  - {do: queue.receive, on: c1, args: $take, ok: {items: [{message: $a, attempt: 2}]}}
  - {do: queue.step, args: {message: $a, name: charge, bytes: "02"}, ok: {ran: false, bytes: "01"}}
  - {do: queue.step, args: {message: $a, name: empty, bytes: "02"}, ok: {ran: false, bytes: ""}}
  - {do: queue.step, args: {message: $a, name: ship, bytes: "03"}, ok: {ran: true, bytes: "03"}}
