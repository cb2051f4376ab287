# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-OLD-BROKER
title: without the capability job_control, only results, progress and fractions of a second fail
proves: [Q-75]
refuses: [Q-75]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue, kv, levels]
small_bodies: "it tests results and options, whatever the body"
vars: {R: "queue://$REALM/a/b"}
steps:
  - {link: c1, hides: [job_control]}
  - {connect: c1, args: {events: true}}
  - {do: queue.send, on: c1, args: {route: $R, delay_ms: 1500}, err: {code: conn.unsupported, wire: false, text: {$re: job_control}}}
  - {do: queue.send, on: c1, args: {route: $R, delay_ms: 1000}, save: {a: message}}
  - {do: commit.apply, on: c1, args: {parts: [{kind: send, route: $R, delay_ms: 1000, expires_after_ms: 9000}]}, save: {b: results.0}}
  - {do: outbox.open, on: c1, as: box, args: {route: $R, level: accepted}}
  - {do: outbox.put, of: box, args: {options: {delay: "1000", expires_after: "9000"}}}
  - {do: outbox.drain, of: box, ok: {accepted: 1}}
  - advance: {ms: 1050}
  - {do: queue.receive, on: c1, args: {selector: $R}, ok: {items: [{message: $a}]}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - event: {of: k1, ev: queue.message, where: {message: $b, max_attempts: 0}}
  - each:
      in: [$a, $b]
      var: id
      steps:
        - {do: queue.set_result, args: {message: $id, bytes: "0a"}, err: {code: conn.unsupported, wire: false}}
  - {do: queue.progress, args: {message: $a, text: half}, err: {code: conn.unsupported, wire: false}}
  # A report does not fail a handler.
  - {do: queue.progress, args: {message: $b, text: half}}
  - event: {of: c1, ev: client.event, where: {name: fitz.queue.request_failed}}
  - {do: commit.apply, on: c1, args: {message: $a}}
  - await: {link: c1, dir: up, message: commit.apply, where: {parts: [{$variant: complete, token: {$absent: true}, result: {$absent: true}}]}}
  - {do: queue.finish, of: k1, args: {message: $b}}
  - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{message_id: $b, outcome: complete, result: {$absent: true}}]}}
always:
  - count: {link: c1, dir: up, message: queue.progress, is: 0}
