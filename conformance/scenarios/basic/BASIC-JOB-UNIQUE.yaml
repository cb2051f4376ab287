# yaml-language-server: $schema=../schema.json
id: BASIC-JOB-UNIQUE
title: a job with the unique key of an unfinished one is a duplicate, until that one is cancelled
proves: [Q-68]
codes: [QUEUE_MESSAGE_NOT_FOUND]
subject: client
time: real
first_level: job
needs: [methods]
budget_ms: 30000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - set: {submit: {method: queue.submit, values: {route: $R, body: a, unique: order-17}}}
  - {do: method.call, on: c1, args: $submit, ok: {values: {duplicate: "false"}}, save: {a: values.message_id}}
  - {do: method.call, on: c1, args: $submit, ok: {values: {message_id: $a, duplicate: "true"}}}
  - {do: method.call, on: c1, args: {method: queue.cancel, values: {route: $R, message_id: $a}}}
  - {do: method.call, on: c1, args: {method: queue.cancel, values: {route: $R, message_id: $a}}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: method.call, on: c1, args: $submit, ok: {values: {message_id: {$not: $a}, duplicate: "false"}}}
