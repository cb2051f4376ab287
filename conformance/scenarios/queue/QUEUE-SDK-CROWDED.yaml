# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-CROWDED
title: a message is extended, completed and snoozed while no other request of the client has room
proves: [W-57]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - {connect: c1, args: {in_flight: 1, queue: 1}}
  - {do: queue.send, on: c1, args: {route: $R}, save: {a: message}}
  - {do: queue.send, on: c1, args: {route: $R}, save: {b: message}}
  - {do: queue.receive, on: c1, args: {selector: $R, count: 2}, ok: {items: [{message: $a}, {message: $b}]}}
  - hold_alone: {link: c1, dir: down, message: queue.enqueue, as: slow}
  - {start: queue.send, on: c1, call: sent, args: {route: $R}}
  - settle: all
  - {start: queue.send, on: c1, call: queued, args: {route: $R}}
  - settle: all
  - {do: queue.send, on: c1, args: {route: $R}, err: request.overload}
  - {do: queue.extend, args: {message: $a, reservation_ms: 5000}}
  - {do: queue.complete, args: {message: $a}}
  - {do: queue.snooze, args: {message: $b, delay_ms: 1000}}
  - release: slow
  - join: sent
  - join: queued
