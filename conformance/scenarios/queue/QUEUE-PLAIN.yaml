# yaml-language-server: $schema=../schema.json
id: QUEUE-PLAIN
title: without negotiation the errors of a queue are plain where existing clients expect it, with their fixed texts
proves: [C-09]
refuses: [C-09]
subject: broker
time: virtual
vars: {R: "queue://$REALM/a/q"}
steps:
  - {mint: reads, permissions: ["queue://**#read"]}
  - {peer: old, negotiate: false, labels: false}
  - {peer: labelled, negotiate: false}
  - {peer: reader, negotiate: false, labels: false, door: token, token: $reads}
  - {do: queue.enqueue, on: old, args: {route: $R, body: x}}
  - {do: queue.reserve, on: old, args: {selector: $R, reservation: 1}, save: {m: messages.0}}
  - set: {right: {route: $R, message_id: $m.message_id, token: $m.token}}
  - {do: queue.complete, on: old, args: {route: "${R}2", message_id: 1, token: 1}, err: {envelope: plain, text: QueueNotFound}}
  - {do: queue.extend, on: old, args: {route: $R, message_id: $m.message_id, token: 1, reservation: 1}, err: {envelope: plain, text: InvalidToken}}
  - {do: queue.complete, on: labelled, args: $right, err: {envelope: plain, text: NotFound}}
  - advance: {ms: 1100}
  - {do: queue.complete, on: old, args: $right, err: {envelope: plain, text: InflightExpired}}
  # What is refused before the domain is coded when the request has a label.
  - {do: queue.complete, on: reader, args: $right, err: {envelope: plain, text: "unauthorized: permission denied"}}
  - {do: queue.subscribe, on: old, args: {pattern: "queue://a"}, err: {envelope: plain, text: {$re: "^depth: "}}}
  - {do: queue.subscribe, on: labelled, args: {pattern: "queue://a"}, err: {envelope: coded, code: QUEUE_INVALID_SUBSCRIPTION_PATTERN}}
  - {do: queue.enqueue, on: reader, args: {route: $R, body: x}, err: {envelope: coded, code: QUEUE_UNAUTHORIZED}}
  - {do: queue.reserve, on: old, args: {selector: $R, reservation: 0}, err: {envelope: coded, code: QUEUE_BAD_REQUEST}}
