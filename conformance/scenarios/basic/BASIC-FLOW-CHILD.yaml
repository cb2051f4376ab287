# yaml-language-server: $schema=../schema.json
id: BASIC-FLOW-CHILD
title: a job sends its child once, waits for it, and reads its result
proves: [Q-150, Q-151]
subject: client
time: real
first_level: flow
needs: [queue]
budget_ms: 30000
vars: {R: "queue://$REALM/a/orders", C: "queue://$REALM/a/parcels"}
steps:
  - connect: c1
  - set: {take: {selector: $R, wait_ms: 30000, reservation_ms: 600000}}
  - {do: queue.send, on: c1, args: {route: $R}, save: {a: message}}
  - {do: queue.receive, on: c1, args: $take, ok: {items: [{message: $a}]}}
  - {do: queue.send_child, on: c1, args: {message: $a, name: pack, route: $C, bytes: "01"}, save: {child: message}}
  - {do: queue.wait_step, args: {message: $a, name: pack}, ok: {state: suspended}}
  - {do: queue.receive, on: c1, args: {selector: $C, reservation_ms: 600000}, ok: {items: [{message: $child, bytes: "01"}]}}
  - {do: queue.set_result, args: {message: $child, bytes: "0a"}}
  - {do: queue.complete, args: {message: $child}}
  - {do: queue.receive, on: c1, args: $take, ok: {items: [{message: $a}]}}
  - {do: queue.send_child, on: c1, args: {message: $a, name: pack, route: $C, bytes: "01"}, ok: {message: $child}}
  - {do: queue.wait_step, args: {message: $a, name: pack}, ok: {state: done}}
  - {do: queue.results, args: {message: $a, name: pack}, ok: {items: [{route: $C, message: $child, state: completed, bytes: "0a"}]}}
