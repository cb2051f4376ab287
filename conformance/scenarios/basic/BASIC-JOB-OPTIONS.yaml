# yaml-language-server: $schema=../schema.json
id: BASIC-JOB-OPTIONS
title: a job is sent and delivered with its priority, group, unique key and limit of attempts
proves: [Q-75, Q-79]
subject: client
time: real
first_level: job
needs: [queue, methods]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - do: method.call
    on: c1
    args: {method: queue.send, values: {route: $R, body: a, priority: "-4", group: g, unique: u, max_attempts: "3"}}
    save: {a: values}
  - do: queue.receive
    on: c1
    args: {selector: $R}
    ok: {items: [{message: $a, priority: -4, group: g, unique: u, max_attempts: 3}]}
