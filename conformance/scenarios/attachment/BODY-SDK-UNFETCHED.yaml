# yaml-language-server: $schema=../schema.json
id: BODY-SDK-UNFETCHED
title: a job whose body cannot be fetched uses no attempt, and one whose body is corrupt becomes a dead letter
proves: [T-46]
refuses: [T-45, T-46]
transports: [tcp]
auth: [anonymous]
auth_reason: "TRANSFER-SDK-SESSION shows that blocks travel with a token too"
subject: client
time: virtual
needs: [transfer, queue, workers]
vars:
  Q: "queue://$REALM/a/b"
  large: {$repeat: {text: "01020304050607", times: 18000}} # three blocks, which all differ
  snoozed: {settlements: [{outcome: snooze, delay: 5000}]}
  dead: {state: dead, last_error: attachment.corrupt}
steps:
  - {peer: p, capabilities: [lifecycle, jobs]}
  - {connect: c1, args: {events: true}}
  - {connect: c2, args: {body_max: 100000, events: true}}
  - {do: queue.send, on: c1, args: {route: $Q, bytes: $large}, save: {m: message}}
  - {do: queue.receive, on: c2, args: {selector: $Q}, err: attachment.too_large}
  - await: {link: c2, dir: down, message: queue.settle, form: reply}
  - count: {link: c2, dir: up, message: queue.settle, where: $snoozed, is: 1}
  - advance: {ms: 5050}
  # A consumer that cannot take the job reports that, and does the next one.
  - {do: queue.send, on: c1, args: {route: $Q, bytes: "01"}, save: {small: message}}
  - {do: queue.consume, on: c2, as: narrow, args: {selector: $Q}}
  - event: {of: c2, ev: client.event, where: {name: fitz.queue.request_failed}}
  - event: {of: narrow, ev: queue.message, next: true, where: {message: $small}}
  - {do: queue.finish, of: narrow, args: {message: $small}}
  - {do: queue.drain, of: narrow}
  - {do: queue.peek, on: p, args: {route: $Q}, ok: {messages: [{state: delayed, attempts: 0}]}}
  # The consumer's timeout during the fetch is not the job's failure either.
  - advance: {ms: 5050}
  - hold_alone: {link: c1, dir: down, message: attachment.read, times: 0, as: slow}
  - {do: queue.consume, on: c1, as: k, args: {selector: $Q, timeout_ms: 500}}
  - await: {link: c1, dir: down, message: attachment.read, at: read}
  - settle: all
  - advance: {ms: 550}
  - await: {link: c1, dir: up, message: queue.settle, where: $snoozed}
  - event: {of: c1, ev: client.event, where: {name: fitz.queue.request_failed}}
  - lift: slow
  - settle: all
  - advance: {ms: 5050, first: driver}
  - event: {of: k, ev: queue.message, next: true, where: {message: $m, attempt: 1, bytes: $large}}
  - {do: queue.finish, of: k, args: {message: $m}}
  # A corrupt body reaches no handler, in a consumer and in receive.
  - settle: all
  - edit: {link: c1, dir: down, message: attachment.read, form: reply, set: {crc: 1}}
  - {do: queue.send, on: c1, args: {route: $Q, bytes: $large}}
  - event: {of: c1, ev: client.event, where: {name: fitz.queue.request_failed}}
  - {do: queue.drain, of: k}
  - events: {of: k, ev: queue.message, is: 1}
  - edit: {link: c1, dir: down, message: attachment.read, form: reply, set: {crc: 1}}
  - {do: queue.send, on: c1, args: {route: $Q, bytes: $large}}
  - {do: queue.receive, on: c1, args: {selector: $Q}, err: attachment.corrupt}
  - settle: all
  - {do: queue.peek, on: p, args: {route: $Q}, ok: {messages: [$dead, $dead]}}
  - events: {of: c1, ev: client.event, where: {name: fitz.queue.handler_failed}, is: 0}
