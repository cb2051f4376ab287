# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-SESSION
title: nothing that changes a queue is sent twice, and a message ends with its session
proves: [Q-30]
refuses: [Q-30]
codes: [QUEUE_FULL]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - answer: {link: c1, dir: up, message: queue.enqueue, form: refusal, value: {code: QUEUE_FULL, message: full}}
  - {do: queue.send, on: c1, args: {route: $R}, err: {code: QUEUE_FULL, outcome: rejected}}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0a"}, save: {a: message}}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0b"}, save: {b: message}}
  - {do: queue.receive, on: c1, args: {selector: $R, count: 2}, ok: {items: [{message: $a}, {message: $b}]}}
  - drop: {link: c1, dir: down, message: queue.enqueue}
  - drop: {link: c1, dir: down, message: queue.complete}
  - {start: queue.send, on: c1, call: sending, args: {route: $R, bytes: "0c"}}
  - {start: queue.complete, call: completing, args: {message: $a}}
  - await: {link: c1, dir: down, message: queue.enqueue, form: reply, n: 3, at: read}
  - await: {link: c1, dir: down, message: queue.complete, at: read}
  - restart_broker: b1
  - {join: sending, err: {code: conn.lost, outcome: unknown}}
  - {join: completing, err: {code: conn.lost, outcome: unknown}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {do: queue.extend, args: {message: $b, reservation_ms: 1000}, err: handle.stale}
  - {do: queue.complete, args: {message: $b}, err: handle.stale}
  - {do: queue.reject, args: {message: $b, reason: late}, err: handle.stale}
  - {do: queue.receive, on: c1, args: {selector: $R, count: 5}, ok: {items: [{message: $b}, {bytes: "0c"}]}}
  - answer: {link: c1, dir: up, message: queue.take, form: reply, value: {waited: 0, deliveries: {$list: {times: 2, var: i, value: {message_id: $i, token: $i, attempt: 1, sent_at: 1, body: a}}}}}
  - {do: queue.receive, on: c1, args: {selector: $R}, err: protocol.violation}
