# yaml-language-server: $schema=../schema.json
id: BASIC-QUEUE-EXPIRY
title: a message whose reservation expires is redelivered with its next attempt (TAKE with settles false), and an extension replaces the reservation
proves: [Q-30]
subject: client
time: real
first_level: queue
needs: [queue]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  # With `settles` true, an expiry would use no attempt while the session holds this other message (Q-49).
  - {do: queue.send, on: c1, args: {route: $R}, save: {other: message}}
  - {do: queue.receive, on: c1, args: {selector: $R, reservation_ms: 600000}, ok: {items: [{message: $other}]}}
  - {do: queue.send, on: c1, args: {route: $R}, save: {a: message}}
  - {do: queue.receive, on: c1, args: {selector: $R, reservation_ms: 600000}, ok: {items: [{message: $a, attempt: 1}]}}
  - {do: queue.extend, args: {message: $a, reservation_ms: 1000}}
  - {do: queue.receive, on: c1, args: {selector: $R, wait_ms: 20000}, ok: {items: [{message: $a, attempt: 2}]}}
