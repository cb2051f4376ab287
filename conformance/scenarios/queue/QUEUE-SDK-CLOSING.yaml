# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-CLOSING
title: a client that has received jobs announces its orderly close, which frees them, and announces nothing else
subject: client
transports: [tcp]
time: virtual
auth: [anonymous]
auth_reason: "broker scenarios send the same requests with a JWT"
needs: [queue]
proves: [Q-58]
refuses: [Q-58]
vars:
  c: "" # the client, its link and its queue
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - routine: receive
    steps:
      - set: {R: "queue://$REALM/a/$c"}
      - connect: $c
      - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: [{body: x, group: g}]}}
      - {do: queue.receive, on: $c, args: {selector: $R, reservation_ms: 20000}, ok: {items: [{group: g}]}}
  - routine: still_reserved
    steps:
      - settle: all
      - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [{state: reserved}]}}
  # A close and a drain await the reply.
  - each:
      in: [{client: closed, command: client.close}, {client: drained, command: client.drain}]
      var: case
      steps:
        - set: {c: $case.client}
        - run: receive
        - hold: {link: $c, dir: down, message: queue.closing, as: "reply_$c"}
        - {start: $case.command, on: $c, call: "ending_$c"}
        - await: {link: $c, dir: down, message: queue.closing, at: read}
        - pending: "ending_$c"
        - release: "reply_$c"
        - join: "ending_$c"
        - settle: all
        - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: [{state: ready}]}}
  # Neither a rejection nor silence fails the close.
  - set: {c: rejected}
  - run: receive
  - answer: {link: $c, dir: up, message: queue.closing, form: refusal, value: {code: QUEUE_FULL, message: full}}
  - {do: client.close, on: $c}
  - run: still_reserved
  - set: {c: silent}
  - run: receive
  - drop: {link: $c, dir: up, message: queue.closing}
  - {start: client.close, on: $c, call: unanswered}
  - await: {link: $c, dir: up, message: queue.closing, at: read}
  - advance: {ms: $bound.sdk_close_timeout_ms, first: driver}
  - join: unanswered
  # After GOAWAY the program is still at work, and a close does not wait for a session.
  - set: {c: leaving}
  - run: receive
  - {inject: $c, dir: down, message: session.goaway, value: {grace_ms: 10000, code: 9202, reason: replaced}}
  - event: {of: $c, ev: client.state, where: {state: reconnecting}}
  - {do: client.close, on: $c}
  - count: {link: $c, dir: up, message: queue.closing, at: read, is: 0}
  - run: still_reserved
  # A client that has only consumed releases its jobs itself.
  - connect: worker
  - {do: queue.consume, on: worker, as: k1, args: {selector: "queue://$REALM/a/empty"}}
  - {do: client.close, on: worker}
  - count: {link: worker, dir: up, message: queue.closing, at: read, is: 0}
