# yaml-language-server: $schema=../schema.json
id: BASIC-QUEUE-SEND
title: a sent message is stored once, unchanged and under the returned id, and a delay holds it back
proves: [Q-30]
subject: client
time: real
first_level: queue
needs: [queue]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - peer: p
  - {do: queue.send, on: c1, args: {route: $R, bytes: "00ff0a"}, save: {a: message}}
  - {do: queue.send, on: c1, args: {route: $R}, save: {b: message}}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "63", delay_ms: 3600000}, save: {c: message}}
  - do: queue.peek
    on: p
    args: {route: $R}
    ok: {messages: [{id: $a, state: ready, body: {$hex: "00ff0a"}}, {id: $b, state: ready, body: {$len: 0}}, {id: $c, state: delayed, body: c}]}
