# yaml-language-server: $schema=../schema.json
id: BASIC-FLOW-SIGNAL
title: a wait suspends its job, and returns the signal in the next delivery
proves: [Q-151]
subject: client
time: real
first_level: flow
needs: [queue]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows]}
  - set: {take: {selector: $R, wait_ms: 30000, reservation_ms: 600000}}
  - {do: queue.send, on: c1, args: {route: $R}, save: {a: message}}
  - {do: queue.receive, on: c1, args: $take, ok: {items: [{message: $a}]}}
  - {do: queue.wait_step, args: {message: $a, name: approval}, ok: {state: suspended}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: blocked}}}
  - {do: queue.set_step, on: p, args: {route: $R, message_id: $a, name: approval, value: ok}}
  - {do: queue.receive, on: c1, args: $take, ok: {items: [{message: $a, attempt: 1}]}}
  - {do: queue.wait_step, args: {message: $a, name: approval}, ok: {state: done, bytes: "6f6b"}}
