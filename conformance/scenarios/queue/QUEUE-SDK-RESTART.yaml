# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-RESTART
title: a consumer goes on after a restart and after refusals that pass, and ends at any other
proves: [Q-32, Q-33]
refuses: [Q-32]
codes: [QUEUE_UNAUTHORIZED, QUEUE_FULL, QUEUE_BAD_REQUEST, QUEUE_NOT_FOUND]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0a"}, save: {a: message}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, concurrency: 2}}
  - {start: queue.wait, of: k1, call: ended}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - settle: all
  - restart_broker: b1
  - event: {of: k1, ev: queue.cancelled, where: {message: $a}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - event: {of: k1, ev: queue.message, where: {message: $a, attempt: 1}}
  - settle: all
  - answer: {link: c1, dir: up, message: queue.take, form: refusal, value: {code: QUEUE_UNAUTHORIZED, message: denied}}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0b"}, save: {b: message}}
  - event: {of: k1, ev: queue.message, where: {message: $b}}
  - mark: refusing
  - {do: queue.finish, of: k1, args: {message: $b}}
  - settle: all
  - answer: {link: c1, dir: up, message: queue.take, form: refusal, value: {code: QUEUE_FULL, message: full}}
  - advance: {ms: 124}
  - count: {link: c1, dir: down, message: queue.take, form: refusal, since: refusing, is: 1}
  - advance: {ms: 250}
  - count: {link: c1, dir: down, message: queue.take, form: refusal, since: refusing, is: 2}
  - answer: {link: c1, dir: up, message: queue.take, form: refusal, value: {code: QUEUE_BAD_REQUEST, message: too many queues}}
  - advance: {ms: 376}
  - count: {link: c1, dir: down, message: queue.take, form: refusal, since: refusing, is: 3}
  - answer: {link: c1, dir: up, message: queue.take, form: refusal, value: {code: QUEUE_NOT_FOUND, message: never sent}}
  - advance: {ms: 1250}
  - count: {link: c1, dir: down, message: queue.take, form: refusal, since: refusing, is: 4}
  # The handler that runs is not disturbed.
  - pending: ended
  - {do: queue.finish, of: k1, args: {message: $a}}
  - {join: ended, err: QUEUE_NOT_FOUND}
  - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{message_id: $a, outcome: complete}]}}
