# yaml-language-server: $schema=../schema.json
id: JOBS-SDK-OLD-BROKER
title: without the capability workers, a retry is not flagged and a large batch is rejected
proves: [Q-34]
refuses: [T-44]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue, kv, methods, workers]
small_bodies: "it tests a size limit"
budget_ms: 60000
vars: {R: "queue://$REALM/a/b"}
steps:
  - {peer: p, save: {all: capabilities}}
  - link: c1
  - edit: {link: c1, dir: down, message: session.server_hello, set: {capabilities: {$sum: [$all, -33554432]}}} # bit 25
  - connect: c1
  - {do: queue.send, on: c1, args: {route: $R}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, naive: true, timeout_ms: 500}}
  - event: {of: k1, ev: queue.message}
  - advance: {ms: 550}
  - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{outcome: retry}], unconfirmed: {$absent: true}}}
  - set: {entry: {body: {$repeat: {text: x, times: 30000}}}, part: {kind: send, route: $R, bytes: {$repeat: {text: "00", times: 30000}}}}
  - {do: method.call, on: c1, args: {method: queue.send_many, values: {route: $R, entries: [$entry, $entry, $entry]}}, err: config.invalid}
  - {do: commit.apply, on: c1, args: {parts: [$part, $part, $part]}, err: config.invalid}
  - count: {link: c1, dir: up, message: attachment.create, is: 0}
