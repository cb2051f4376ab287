# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-CONSUME-RESET
title: no replica handles a stream's records while the handler of a reset replica still runs
proves: [S-95, Q-57]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
budget_ms: 60000
needs: [stream, queue, stream_control, workers]
vars: {A: "stream://$REALM/orders/a", Q: "queue://$REALM/jobs/view"}
steps:
  - connect: c1
  - connect: c2
  - {do: stream.append, on: c2, args: {route: $A, entries: [{bytes: "01"}, {bytes: "02"}]}}
  # The consumer of the queue can ignore its cancellation, which that of the stream has no option for.
  - {do: stream.consume, on: c1, as: k0, args: {selector: $A, queue: $Q}}
  - event: {of: k0, ev: queue.message, where: {bytes: "01"}}
  - {do: queue.close, of: k0}
  - {do: queue.wait, of: k0}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $Q, stuck: true}}
  - event: {of: k1, ev: queue.message, where: {bytes: "01"}, save: {first: message}}
  - {do: stream.consume, on: c2, as: k2, args: {selector: $A, queue: $Q}}
  - settle: all
  - reset: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - events: {of: k2, ev: queue.message, is: 0}
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - when: {handlers: signalled}
    repeat:
      times: 1
      steps:
        - advance: {s: 5}
        - events: {of: k2, ev: queue.message, is: 0}
        - {do: queue.finish, of: k1, args: {message: $first, fail: cancelled}}
  - event: {of: k2, ev: queue.message, next: true, where: {bytes: "01", attempt: 1}}
  - {do: queue.drain, of: k1}
  - {do: queue.finish, of: k2, args: {message: $first}}
  - event: {of: k2, ev: queue.message, next: true, where: {bytes: "02"}, save: {second: message}}
  - {do: queue.finish, of: k2, args: {message: $second}}
  - {do: queue.drain, of: k2}
