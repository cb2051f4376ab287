# yaml-language-server: $schema=../schema.json
id: BODY-SDK-QUEUE
title: a large message arrives whole on every path, even if its fetch outlasts the reservation
proves: [T-44, T-45, T-46]
refuses: [T-44]
transports: [tcp]
auth: [anonymous]
auth_reason: "TRANSFER-SDK-SESSION shows that blocks travel with a token too"
subject: client
time: virtual
needs: [transfer, queue, methods]
vars:
  Q: "queue://$REALM/a/b"
  large: {$repeat: {text: "01020304050607", times: 18000}} # three blocks, which all differ
  text: {$repeat: {text: abcdefg, times: 10000}}
  hex: {$repeat: {text: "61626364656667", times: 10000}}
steps:
  - connect: c1
  - {connect: c2, args: {body_max: 100000}}
  - {do: queue.send, on: c2, args: {route: $Q, bytes: $large}, err: {code: config.invalid, message: {$contains: attachment}}}
  - count: {link: c2, dir: up, message: attachment.create, is: 0}
  - do: method.call
    on: c1
    args: {method: queue.send_many, values: {route: $Q, entries: [{body: a}, {body: $text, headers: {k: v}}, {body: c}]}}
  - do: queue.receive
    on: c2
    args: {selector: $Q, count: 3, reservation_ms: 600000}
    ok: {items: [{bytes: "61"}, {bytes: $hex, headers: {k: v}, attachment: {$absent: true}}, {bytes: "63"}]}
  - {do: method.call, on: c1, args: {method: queue.peek, values: {route: $Q}}, ok: {values: [{}, {size: 70000}, {}]}, save: {b: values.1.id}}
  - {do: method.call, on: c1, args: {method: queue.read_body, values: {route: $Q, message_id: $b}}, ok: {values: $text}}
  - {do: queue.send, on: c1, args: {route: $Q, bytes: $large}, save: {m: message}}
  # A fetch that takes longer than the reservation does not lose the message.
  - hold_alone: {link: c1, dir: down, message: attachment.read, times: 0, as: slow}
  - {do: queue.consume, on: c1, as: k, args: {selector: $Q, reservation_ms: 3000}}
  - settle: all
  - repeat: {times: 4, var: i, steps: [{advance: {s: 1}}]}
  - lift: slow
  - event: {of: k, ev: queue.message, where: {message: $m, attempt: 1, bytes: $large}}
  - {do: queue.finish, of: k, args: {message: $m}}
  - {do: queue.drain, of: k}
  - {do: queue.send, on: c1, args: {route: $Q, bytes: $large}, save: {m: message}}
  - hold_alone: {link: c1, dir: down, message: attachment.read, times: 0, as: slower}
  - {start: queue.receive, on: c1, call: receiving, args: {selector: $Q, reservation_ms: 3000}}
  - settle: all
  - advance: {ms: 1500}
  - advance: {ms: 2000}
  - lift: slower
  - {join: receiving, ok: {items: [{message: $m, bytes: $large}]}}
  - {do: queue.complete, args: {message: $m}}
