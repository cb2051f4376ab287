# yaml-language-server: $schema=../schema.json
id: SYNC-LEVELS
title: buffered messages are delivered and deduplicated like others, and SYNC follows what was sent before it
proves: [X-10, X-11, X-12, Q-53]
refuses: [X-11]
codes: [COMMIT_BAD_REQUEST]
subject: broker
time: real
vars: {Q: "queue://$REALM/a/q"}
steps:
  - peer: p1
  - {do: commit.sync, on: p1, args: {level: accepted}}
  - {do: queue.enqueue, on: p1, args: {route: $Q, body: a, buffered: true}}
  - {do: queue.enqueue_batch, on: p1, args: {route: $Q, entries: [{body: b}], key: k, buffered: true}, ok: {duplicate: false}, save: {b: first_id}}
  - {do: queue.enqueue_batch, on: p1, args: {route: $Q, entries: [{body: b}], key: k, buffered: true}, ok: {duplicate: true, first_id: $b}}
  - send: p1
    records:
      - {message: queue.enqueue, label: 900, value: {route: $Q, body: c, buffered: true}}
      - {message: commit.sync, label: 901, value: {level: stored}}
  - {expect: p1, message: queue.enqueue, label: 900, form: reply, next: true}
  - {expect: p1, message: commit.sync, label: 901, form: reply, next: true}
  - {do: queue.reserve, on: p1, args: {selector: $Q, reservation: 60, batch: 9}, ok: {messages: [{body: a}, {body: b}, {body: c}]}}
  - {send: p1, message: commit.sync, label: 902, value: {level: stored}, append: "00"}
  - {expect: p1, message: commit.sync, label: 902, where: {code: COMMIT_BAD_REQUEST}}
