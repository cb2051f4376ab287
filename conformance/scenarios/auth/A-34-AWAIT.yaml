# yaml-language-server: $schema=../schema.json
id: A-34-AWAIT
title: a sender with the grant await follows a job, and can neither take, read nor cancel any
proves: [A-34]
refuses: [A-34]
codes: [QUEUE_UNAUTHORIZED]
subject: broker
transports: [tcp]
time: virtual
auth: [token]
auth_reason: it is about tokens
vars: {R: "queue://$REALM/a/q"}
steps:
  - each:
      in: [read, send, consume, await, write]
      var: level
      steps:
        - {mint: jwt, permissions: ["$R#$level"]}
        - {peer: $level, token: $jwt}
  - {do: queue.enqueue, on: send, args: {route: $R, body: a, unique: u}, save: {a: message_id}}
  - each:
      in: [read, send, consume]
      var: level
      steps:
        - {do: queue.get, on: $level, args: {route: $R, message_id: $a}, err: QUEUE_UNAUTHORIZED}
        - {do: queue.wait, on: $level, args: {route: $R, message_id: $a, wait: 0}, err: QUEUE_UNAUTHORIZED}
  - {do: queue.enqueue, on: await, args: {route: $R, body: b}, err: QUEUE_UNAUTHORIZED}
  - {do: queue.remove, on: await, args: {route: $R, message_id: $a}, err: QUEUE_UNAUTHORIZED}
  - {do: queue.read_body, on: await, args: {route: $R, message_id: $a}, err: QUEUE_UNAUTHORIZED}
  - {do: queue.peek, on: await, args: {route: $R}, err: QUEUE_UNAUTHORIZED}
  - {do: queue.reserve, on: await, args: {selector: $R, reservation: 30}, err: QUEUE_UNAUTHORIZED}
  - each:
      in: [await, write]
      var: level
      steps:
        - {do: queue.get, on: $level, args: {route: $R, message_id: $a}, ok: {record: {state: ready}}}
        - {do: queue.wait, on: $level, args: {route: $R, message_id: $a, wait: 0}, ok: {record: {state: ready}}}
