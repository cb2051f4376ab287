# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-RETURNED
title: the bytes that a plain handler returns are its job's result, unless it has set one or settled the job
proves: [Q-220]
refuses: [Q-220]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue, workers]
small_bodies: "it tests results, whatever the body"
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: queue.configure, on: p, args: {route: $R, keep_finished: 60000}}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: [{body: a}, {body: b}, {body: c}]}, save: {a: first_id}}
  - set: {b: {$sum: [$a, 1]}, c: {$sum: [$a, 2]}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - {do: queue.finish, of: k1, args: {message: $a, bytes: "61"}, when: {results: returned}}
  - {do: queue.finish, of: k1, args: {message: $a}, when: {results: set}}
  - event: {of: k1, ev: queue.message, where: {message: $b}}
  - {do: queue.set_result, args: {message: $b, bytes: "62"}}
  - {do: queue.finish, of: k1, args: {message: $b, bytes: "78"}, when: {results: returned}}
  - {do: queue.finish, of: k1, args: {message: $b}, when: {results: set}}
  - event: {of: k1, ev: queue.message, where: {message: $c}}
  - {do: queue.complete, args: {message: $c}}
  - {do: queue.finish, of: k1, args: {message: $c, bytes: "78"}, when: {results: returned}}
  - {do: queue.finish, of: k1, args: {message: $c}, when: {results: set}}
  - {do: queue.drain, of: k1}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: completed, result: a}}, when: {results: returned}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: completed, result: ""}}, when: {results: set}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $b}, ok: {record: {state: completed, result: b}}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $c}, ok: {record: {state: completed, result: ""}}}
