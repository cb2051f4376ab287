# yaml-language-server: $schema=../schema.json
id: BASIC-WORKER-CONCURRENCY
title: a worker runs as many handlers as its concurrency, and leaves further messages to others
proves: [Q-32]
subject: client
time: real
first_level: worker
needs: [queue]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - peer: p
  - {do: queue.enqueue, on: p, args: {route: $R, body: a}, save: {a: message_id}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: b}, save: {b: message_id}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: c}, save: {c: message_id}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, concurrency: 2}}
  - repeat: {times: 2, steps: [{event: {of: k1, ev: queue.message, where: {message: {$oneof: [$a, $b]}}}}]}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [{state: reserved}, {state: reserved}, {id: $c, state: ready}]}}
  - {do: queue.finish, of: k1, args: {message: $b}}
  - event: {of: k1, ev: queue.message, where: {message: $c}}
  - each: {in: [$a, $c], var: m, steps: [{do: queue.finish, of: k1, args: {message: $m}}]}
  - {do: queue.drain, of: k1}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: []}}
