# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-UNDECODABLE
title: a retry reports an undecodable job, and without job_endings the SDK rejects it after many attempts
proves: [Q-90]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue]
small_bodies: "it tests outcomes, whatever the body"
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: queue.configure, on: p, args: {route: $R, first_backoff: 1, longest_backoff: 1}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: a}, save: {a: message_id}}
  - {do: queue.receive, on: c1, args: {selector: $R}, ok: {items: [{message: $a}]}}
  - {do: queue.retry, args: {message: $a, reason: field x, undecodable: true}}
  - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{outcome: retry, undecodable: true}]}}
  - {link: c2, hides: [job_endings]}
  - connect: c2
  # Attempts 2 to 24 (queue_undecodable_attempts).
  - repeat:
      times: 23
      steps:
        - advance: {ms: 60}
        - {do: queue.receive, on: c2, args: {selector: $R}, ok: {items: [{message: $a}]}}
        - {do: queue.retry, args: {message: $a, reason: field x, undecodable: true}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: dead, attempts: 24, last_error: field x}}}
  - count: {link: c2, dir: up, message: queue.settle, where: {settlements: [{undecodable: {$absent: true}}]}, is: 23}
