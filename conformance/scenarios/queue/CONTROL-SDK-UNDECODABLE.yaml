# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-UNDECODABLE
title: a retry reports an undecodable job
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
  - {do: queue.enqueue, on: p, args: {route: $R, body: a}, save: {a: message_id}}
  - {do: queue.receive, on: c1, args: {selector: $R}, ok: {items: [{message: $a}]}}
  - {do: queue.retry, args: {message: $a, reason: field x, undecodable: true}}
  - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{outcome: retry, undecodable: true}]}}
