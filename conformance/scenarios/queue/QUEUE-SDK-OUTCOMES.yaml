# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-OUTCOMES
title: a delivery carries its history, and is retried, snoozed or rejected once
proves: [Q-30, Q-36]
refuses: [Q-36]
codes: [handle.stale]
transports: [tcp]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {peer: p1, negotiate: false}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: a, headers: [{key: Colour, value: grün}, {key: __proto__, value: ""}]}, save: {a: message_id}}
  - set: {sent: {message: $a, sent_at_ms: 1893456000000, headers: {$exact: true, Colour: grün, __proto__: ""}}}
  - {do: queue.receive, on: c1, args: {selector: $R}, ok: {items: [$sent]}}
  - {do: queue.retry, args: {message: $a, reason: first, delay_ms: 1500}}
  - {do: queue.reject, args: {message: $a, reason: second}, err: handle.stale}
  - count: {link: c1, dir: up, message: queue.settle, is: 1}
  - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{message_id: $a, outcome: retry, delay: 1500, reason: first}]}}
  - advance: {ms: 1550}
  - {do: queue.receive, on: c1, args: {selector: $R}, ok: {items: [{attempt: 2, last_error: first}]}}
  - {do: queue.snooze, args: {message: $a, delay_ms: 250}}
  - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{outcome: snooze, delay: 250}]}}
  - advance: {ms: 300}
  - {do: queue.receive, on: c1, args: {selector: $R}, ok: {items: [{attempt: 2, last_error: first}]}}
  # A long reason is cut before the character that crosses the limit. A zero delay asks for the backoff.
  - set: {fits: {$repeat: {text: x, times: {$sum: [$bound.queue_reason_bytes_max, -1]}}}}
  - {do: queue.retry, args: {message: $a, reason: "${fits}é and more", delay_ms: 0}}
  - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{outcome: retry, delay: {$absent: true}, reason: $fits}]}}
  - advance: {ms: 2050}
  - {do: queue.receive, on: c1, args: {selector: $R, reservation_ms: 1000}, ok: {items: [{attempt: 3, last_error: $fits}]}}
  - advance: {ms: 1050}
  - {do: queue.snooze, args: {message: $a, delay_ms: 250}, err: handle.stale}
  - {do: queue.receive, on: c1, args: {selector: $R}, ok: {items: [$sent]}}
  - {do: queue.reject, args: {message: $a, reason: hopeless}}
  - {do: queue.peek, on: p1, args: {route: $R}, ok: {messages: [{id: $a, state: dead, last_error: hopeless}]}}
  # In a handler, an outcome ends the renewals, and the handler's own result settles nothing more.
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - mark: handling
  - {do: queue.enqueue, on: p1, args: {route: $R, body: b, headers: [{key: k, value: v}]}, save: {b: message_id}}
  - event: {of: k1, ev: queue.message, where: {message: $b, attempt: 1, headers: {$exact: true, k: v}, last_error: ""}}
  - {do: queue.snooze, args: {message: $b, delay_ms: 60000}}
  - {do: queue.retry, args: {message: $b, reason: again}, err: handle.stale}
  - advance: {s: 2}
  - {do: queue.finish, of: k1, args: {message: $b}}
  - {do: queue.enqueue, on: p1, args: {route: $R, body: c}, save: {c: message_id}}
  - event: {of: k1, ev: queue.message, where: {message: $c}}
  - {do: queue.reject, args: {message: $c, reason: unwanted}}
  - {do: queue.finish, of: k1, args: {message: $c, fail: broken}}
  - {do: queue.drain, of: k1}
  - count: {link: c1, dir: up, message: queue.settle, since: handling, is: 2}
  - count: {link: c1, dir: up, message: queue.keep, is: 0}
  - {do: queue.peek, on: p1, args: {route: $R, after: $a}, ok: {messages: [{id: $b, state: delayed, attempts: 0}, {id: $c, state: dead, last_error: unwanted}]}}
