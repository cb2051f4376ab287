# yaml-language-server: $schema=../schema.json
id: BASIC-JOB-RESULT
title: a job's progress and result reach the broker
proves: [Q-75]
subject: client
time: real
first_level: job
needs: [queue]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: queue.configure, on: p, args: {route: $R, keep_finished: 600000}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: a}, save: {a: message_id}}
  - {do: queue.receive, on: c1, args: {selector: $R, reservation_ms: 600000}, ok: {items: [{message: $a}]}}
  - {do: queue.progress, args: {message: $a, text: 40%}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: running, progress: 40%}}}
  - {do: queue.set_result, args: {message: $a, bytes: "6f6b"}}
  - {do: queue.complete, args: {message: $a}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: completed, result: ok}}}
