# yaml-language-server: $schema=../schema.json
id: QUEUE-DENIED
title: taking messages needs the permission to write, and families share no queue
proves: [A-24]
refuses: [A-37]
codes: [QUEUE_UNAUTHORIZED]
auth: [token]
auth_reason: it is about tokens
subject: broker
time: real
vars: {R: "queue://$REALM/a/q", denied: {code: QUEUE_UNAUTHORIZED, text: "unauthorized: permission denied"}}
steps:
  - {mint: reads, permissions: ["queue://**#read"]}
  - {mint: writes, permissions: ["queue://$REALM/a/*#write"]}
  - {mint: other, family: ops}
  - {peer: reader, token: $reads}
  - {peer: writer, token: $writes}
  - {peer: stranger, token: $other}
  - each: {in: [reader, stranger], var: p, steps: [{do: queue.subscribe, on: $p, args: {pattern: $R}}]}
  - {do: queue.subscribe, on: writer, args: {pattern: $R}, err: $denied}
  - {do: queue.enqueue, on: reader, args: {route: $R, body: no}, err: $denied}
  - {do: queue.enqueue, on: writer, args: {route: $R, body: x}}
  - {expect: reader, message: queue.notify}
  - {do: queue.reserve, on: reader, args: {selector: $R, reservation: 60}, err: $denied}
  - {do: queue.reserve, on: writer, args: {selector: "queue://$REALM/**", reservation: 60}, err: $denied}
  - {do: queue.reserve, on: stranger, args: {selector: "queue://$REALM/**", reservation: 60}, ok: {messages: []}}
  - {do: queue.reserve, on: writer, args: {selector: "queue://$REALM/a/*", reservation: 60, batch: 2}, ok: {messages: [{body: x}]}, save: {m: messages.0}}
  - {do: queue.extend, on: reader, args: {route: $R, message_id: $m.message_id, token: $m.token, reservation: 1}, err: $denied}
  - {do: queue.complete, on: reader, args: {route: $R, message_id: $m.message_id, token: $m.token}, err: $denied}
  - {do: queue.enqueue_batch, on: reader, args: {route: $R, entries: [{body: no}]}, err: $denied}
  - {do: queue.take, on: reader, args: {selector: $R, reservation: 60, batch: 1, wait: 0, settles: true}, err: $denied}
  - {do: queue.keep, on: reader, args: {route: $R, message_id: $m.message_id, token: $m.token, reservation: 1}, err: $denied}
  - {do: queue.settle, on: reader, args: {route: $R, settlements: [{message_id: $m.message_id, token: $m.token, sent_at: 0, outcome: release}]}, err: $denied}
  - {do: queue.peek, on: reader, args: {route: $R}, err: $denied}
  - {do: queue.remove, on: reader, args: {route: $R, message_id: $m.message_id}, err: $denied}
  - {do: queue.read_body, on: reader, args: {route: $R, message_id: $m.message_id}, err: $denied}
  - {do: queue.read_body, on: stranger, args: {route: $R, message_id: $m.message_id}, err: QUEUE_MESSAGE_NOT_FOUND}
  - {do: queue.complete, on: stranger, args: {route: $R, message_id: $m.message_id, token: $m.token}, err: QUEUE_NOT_FOUND}
  - count: {peer: stranger, dir: down, message: queue.notify, is: 0}
