# yaml-language-server: $schema=../schema.json
id: OUTBOX-SDK-CLOSE
title: closing a client flushes its outboxes within the close timeout, and fails with the count of what remains
proves: [X-29, Q-39]
refuses: [X-29]
codes: [outbox.abandoned]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [levels, queue, workers]
budget_ms: 60000
vars: {R: "queue://$REALM/a/b"}
steps:
  - restart_broker: b1 # gives it a disk, which the level stored needs
  - each:
      in: [c1, c2]
      var: c
      steps:
        - {connect: $c, args: {events: true}}
        - {do: outbox.open, on: $c, as: "box$c", args: {route: $R$c}}
        - hold: {link: $c, dir: up, message: queue.enqueue_batch, as: "slow$c"}
        - {do: outbox.put, of: "box$c", args: {bytes: "01"}}
        - await: {link: $c, dir: up, message: queue.enqueue_batch, at: read}
        - {do: outbox.put, of: "box$c", args: {bytes: "02"}}
        - {start: client.close, on: $c, call: "closing$c"}
        - settle: all
        - pending: "closing$c"
  - release: slowc1
  - join: closingc1
  - peer: p
  - {do: queue.peek, on: p, args: {route: "${R}c1"}, ok: {messages: {$len: 2}}}
  - advance: {ms: $bound.sdk_close_timeout_ms}
  - {join: closingc2, err: {code: outbox.abandoned, class: QueueError, retry: never, outcome: unknown, message: {$re: '\b2\b'}}}
  - {do: client.close, on: c2}
  - event: {of: c2, ev: client.event, where: {name: fitz.outbox.abandoned, count: 2}}
  - events: {of: c1, ev: client.event, is: 0}
  # Messages that a permanent error has ended count too, unless a drain of their outbox has counted them.
  - each:
      in: [{client: c3, ending: client.close}, {client: c4, ending: client.drain}]
      var: row
      steps:
        - connect: $row.client
        - each:
            in: [counted, forgotten]
            var: box
            steps:
              - answer: {link: $row.client, dir: up, message: queue.enqueue_batch, form: refusal, value: {code: QUEUE_UNAUTHORIZED, message: denied}}
              - {do: outbox.open, on: $row.client, as: $box, args: {route: $R}}
              - {do: outbox.put, of: $box}
              - {do: outbox.wait, of: $box, args: {number: 1, level: accepted}, err: QUEUE_UNAUTHORIZED}
        - {do: outbox.drain, of: counted, ok: {unsent: 1}}
        - {do: $row.ending, on: $row.client, err: {code: outbox.abandoned, message: {$re: '\b1\b'}}}
        - {do: client.close, on: $row.client}
