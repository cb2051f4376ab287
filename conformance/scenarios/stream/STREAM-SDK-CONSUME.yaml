# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-CONSUME
title: replicas share the records of streams as jobs, in each stream's order, and continue where they stopped
proves: [S-95]
refuses: [S-95]
codes: [STREAM_CONSUMER_CONFLICT]
transports: [tcp]
subject: client
time: virtual
needs: [stream, queue, stream_control, methods]
vars: {A: "stream://$REALM/orders/a", B: "stream://$REALM/orders/b", S: "stream://$REALM/orders/*", Q: "queue://$REALM/jobs/mail"}
steps:
  - connect: c1
  - connect: c2
  - do: stream.append
    on: c1
    args: {route: $A, entries: [{bytes: "01", type: paid, headers: {k: v}}, {bytes: "02", type: seen}, {bytes: "03", type: paid}]}
  - {do: stream.consume, on: c1, as: k0, args: {selector: $S, queue: "queue://$REALM/jobs/*"}, err: config.invalid}
  - count: {link: c1, dir: up, message: stream.create_consumer, is: 0}
  - answer: {link: c1, dir: up, message: stream.create_consumer, form: refusal, value: {code: STREAM_BUSY, message: full}}
  - {start: stream.consume, on: c1, as: k1, args: {selector: $S, queue: $Q, types: [paid], concurrency: 4}, call: starting}
  - settle: all
  - advance: {s: 1}
  - join: starting
  - event:
      of: k1
      ev: queue.message
      where: {bytes: "01", headers: {k: v, fitz-stream: $A, fitz-offset: "0", fitz-type: paid, fitz-time: "2030-01-01T00:00:00.000Z"}}
      save: {first: message}
  # Another stream does not wait for the first.
  - {do: stream.append, on: c1, args: {route: $B, entries: [{bytes: "04", type: paid}]}}
  - event: {of: k1, ev: queue.message, next: true, where: {bytes: "04"}, save: {other: message}}
  - {do: queue.finish, of: k1, args: {message: $other}}
  - {do: queue.finish, of: k1, args: {message: $first}}
  - event: {of: k1, ev: queue.message, next: true, where: {bytes: "03", headers: {fitz-offset: "2"}}, save: {second: message}}
  - {do: queue.finish, of: k1, args: {message: $second}}
  - {do: queue.drain, of: k1}
  - {do: stream.append, on: c1, args: {route: $A, entries: [{bytes: "05", type: paid}]}}
  - {do: stream.consume, on: c2, as: k2, args: {selector: $S, queue: $Q, order: none, types: [paid]}, err: STREAM_CONSUMER_CONFLICT}
  - {do: stream.consume, on: c2, as: k2, args: {selector: $S, queue: $Q, types: [paid], start: end}}
  - event: {of: k2, ev: queue.message, next: true, where: {bytes: "05"}, save: {third: message}}
  - {do: queue.finish, of: k2, args: {message: $third}}
  - {do: queue.drain, of: k2}
  - settle: all
  - {do: method.call, on: c1, args: {method: stream.consumer_info, values: {queue: $Q}}, ok: {values: {lag: "0", position: "5"}}}
