# yaml-language-server: $schema=../schema.json
id: BASIC-QUEUE-WAIT
title: a receive that waits returns a message that is sent later
proves: [Q-31]
subject: client
time: real
first_level: queue
needs: [queue]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - peer: p
  - {start: queue.receive, on: c1, call: waiting, args: {selector: $R, wait_ms: 30000}}
  - await: {link: c1, dir: up, message: queue.take, where: {wait: {$min: 1}}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: a}, save: {a: message_id}}
  - {join: waiting, ok: {items: [{message: $a, bytes: "61"}]}}
