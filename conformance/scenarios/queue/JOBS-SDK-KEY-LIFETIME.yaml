# yaml-language-server: $schema=../schema.json
id: JOBS-SDK-KEY-LIFETIME
title: a key's lifetime reaches the broker, also with an uploaded batch
proves: [Q-54]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue, methods, transfer, workers]
budget_ms: 60000
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {do: method.call, on: c1, args: {method: queue.key_limits, values: {route: $R}}, ok: {values: {window: "120000", longest_lifetime: "2592000000"}}}
  - set: {entry: {body: {$repeat: {text: x, times: 30000}}}, one: {route: $R, body: a, key: k1, key_lifetime: "259200000"}}
  - {do: method.call, on: c1, args: {method: queue.send, values: $one}}
  - count: {link: c1, dir: up, message: queue.enqueue, where: {key: k1, key_lifetime: 259200}, is: 1}
  - {do: method.call, on: c1, args: {method: queue.send_many, values: {route: $R, entries: [$entry, $entry, $entry], key: k2, key_lifetime: "259200000"}}}
  - count: {link: c1, dir: up, message: queue.enqueue_batch, where: {entries: [], key: k2, key_lifetime: 259200}, is: 1}
    when: {bodies: small}
  - count: {link: c1, dir: up, message: queue.enqueue_batch, where: {files: {$len: 3}, key: k2, key_lifetime: 259200}, is: 1}
    when: {bodies: large}
