# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-KEEP
title: a reservation is extended while its handler runs, and the handler is cancelled before it can have expired
proves: [Q-33]
refuses: [Q-33]
codes: [QUEUE_FULL, QUEUE_MESSAGE_NOT_FOUND]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0a"}, save: {a: message}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, reservation_ms: 3000}}
  - event: {of: k1, ev: queue.message}
  - advance: {ms: 999}
  - count: {link: c1, dir: up, message: queue.extend, is: 0}
  - advance: {ms: 1}
  - repeat: {times: 3, steps: [{advance: {s: 1}}]}
  - count: {link: c1, dir: down, message: queue.extend, form: reply, is: 4}
  - answer: {link: c1, dir: up, message: queue.extend, form: refusal, value: {code: QUEUE_FULL, message: full}}
  - advance: {ms: 1100}
  - count: {link: c1, dir: down, message: queue.extend, form: reply, is: 5}
  # The deadline counts from the sending of an EXTEND whose reply is slow, and needs no reply of the next.
  - hold_alone: {link: c1, dir: down, message: queue.extend, as: slow}
  - advance: {s: 1}
  - drop: {link: c1, dir: up, message: queue.extend}
  - advance: {ms: 500}
  - release: slow
  - settle: all
  - advance: {ms: 2140}
  - events: {of: k1, ev: queue.cancelled, is: 0}
  - advance: {ms: 60}
  - event: {of: k1, ev: queue.cancelled, where: {message: $a}}
  - await: {link: c1, dir: up, message: queue.extend, where: {reservation: 1}}
  - settle: all
  # It comes again after more than a third of the time, so that it is extended before its handler starts.
  - hold: {link: c1, dir: down, message: queue.extend, as: first}
  - advance: {ms: 1100, first: driver}
  - events: {of: k1, ev: queue.message, is: 1}
  - release: first
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - answer: {link: c1, dir: up, message: queue.extend, form: refusal, value: {code: QUEUE_MESSAGE_NOT_FOUND, message: gone}}
  - advance: {s: 1}
  - events: {of: k1, ev: queue.cancelled, is: 2}
  # No handler starts when that EXTEND fails.
  - answer: {link: c1, dir: up, message: queue.extend, where: {reservation: 3}, form: refusal, value: {code: QUEUE_FULL, message: full}}
  - advance: {ms: 1100, first: driver}
  - count: {link: c1, dir: up, message: queue.extend, where: {reservation: 1}, is: 3}
  - events: {of: k1, ev: queue.message, is: 2}
