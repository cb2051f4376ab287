# yaml-language-server: $schema=../schema.json
id: BASIC-QUEUE-RETRY
title: a retried message is redelivered with its reason and the next attempt, and a snooze uses no attempt
proves: [Q-36]
subject: client
time: real
first_level: queue
needs: [queue]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {do: queue.send, on: c1, args: {route: $R}, save: {a: message}}
  - set: {take: {selector: $R, wait_ms: 30000, reservation_ms: 600000}}
  - {do: queue.receive, on: c1, args: $take, ok: {items: [{message: $a, attempt: 1, last_error: ""}]}}
  - {do: queue.retry, args: {message: $a, reason: busy, delay_ms: 1}}
  - {do: queue.receive, on: c1, args: $take, ok: {items: [{message: $a, attempt: 2, last_error: busy}]}}
  - {do: queue.snooze, args: {message: $a, delay_ms: 1}}
  - {do: queue.receive, on: c1, args: $take, ok: {items: [{message: $a, attempt: 2}]}}
