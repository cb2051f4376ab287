# yaml-language-server: $schema=../schema.json
id: SYNC-KILL
title: a killed broker has the buffered changes that a SYNC or a duplicate without buffered has followed
proves: [X-10, Q-53]
subject: broker
transports: [tcp]
auth: [anonymous]
auth_reason: it is long, and a token plays no part in it
time: virtual
vars: {Q: "queue://$REALM/a/q", K: "kv://$REALM/a/k"}
steps:
  - peer: p1
  - {do: commit.apply, on: p1, args: {parts: [{$variant: put, route: $K, key: a, value: first}], wait: 0}}
  - {do: queue.enqueue, on: p1, args: {route: $Q, body: a}}
  - {do: queue.enqueue, on: p1, args: {route: $Q, body: b, buffered: true}}
  - {do: kv.write, on: p1, args: {route: $K, verb: put, key: a, value: buffered, sync: false, wait: 0}}
  - {do: commit.sync, on: p1, args: {level: stored}}
  - restart_broker: b1
  - peer: p2
  - {do: kv.read, on: p2, args: {route: $K, key: a}, ok: {row: {value: buffered}}}
  - {do: queue.enqueue, on: p2, args: {route: $Q, body: c}}
  - {do: queue.enqueue, on: p2, args: {route: $Q, body: d, key: k, buffered: true}}
  - {do: queue.enqueue, on: p2, args: {route: $Q, body: d, key: k}}
  - restart_broker: b1
  - peer: p3
  - {do: queue.reserve, on: p3, args: {selector: $Q, reservation: 60, batch: 9}, ok: {messages: [{body: a}, {body: b}, {body: c}, {body: d}]}}
  # The broker may happen to store a buffered change before it is killed, so one round can miss a broker that answers too early.
  - each:
      in: # the peers before, between and after a round's two kills
        - {n: 1, before: p3, between: p4, after: p5}
        - {n: 2, before: p5, between: p6, after: p7}
        - {n: 3, before: p7, between: p8, after: p9}
      var: round
      steps:
        - {do: kv.write, on: $round.before, args: {route: $K, verb: put, key: a, value: "v${round.n}", sync: false, wait: 0}}
        - {do: commit.sync, on: $round.before, args: {level: stored}}
        - restart_broker: b1
        - peer: $round.between
        - {do: kv.read, on: $round.between, args: {route: $K, key: a}, ok: {row: {value: "v${round.n}"}}}
        - {do: queue.enqueue, on: $round.between, args: {route: "$Q${round.n}", body: c}}
        - {do: queue.enqueue, on: $round.between, args: {route: "$Q${round.n}", body: d, key: k, buffered: true}}
        - {do: queue.enqueue, on: $round.between, args: {route: "$Q${round.n}", body: d, key: k}}
        - restart_broker: b1
        - peer: $round.after
        - {do: queue.reserve, on: $round.after, args: {selector: "$Q${round.n}", reservation: 60, batch: 9}, ok: {messages: [{body: c}, {body: d}]}}
