# yaml-language-server: $schema=../schema.json
id: FILES-QUEUE
title: a consumer gets the messages whose files it takes, in order, and passes the others
proves: [T-23, T-24, T-26]
refuses: [T-23, T-24]
codes: [ATTACHMENT_UNSUPPORTED]
subject: broker
time: real
vars: {Q: "queue://$REALM/a/q", take: {selector: $Q, reservation: 60, batch: 9, wait: 0, settles: false}}
steps:
  - {peer: p, capabilities: [lifecycle, transfer]}
  - peer: old
  - {do: attachment.create, on: p, args: {route: $Q, pipe: false}, save: {a: id, key: key}}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 1755800200, data: attached}}
  - {do: attachment.create, on: p, args: {route: $Q, pipe: false}, save: {b: id, key: key}}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 1500195262, data: large}}
  - set: {body: {index: 0, is_body: true, id: $b, size: 5}, attached: {index: 0, is_body: false, id: $a, size: 8}}
  - {do: queue.enqueue, on: p, args: {route: $Q, body: one, files: [$attached]}, save: {one: message_id}}
  - {do: queue.enqueue, on: p, args: {route: $Q, body: "", files: [$body]}, save: {two: message_id}}
  - {do: queue.enqueue, on: p, args: {route: $Q, body: three}}
  - {do: queue.peek, on: old, args: {route: $Q}, ok: {messages: [{size: 3, body: one}, {size: 5, body: {$absent: true}}, {body: three}]}}
  - {do: queue.read_body, on: old, args: {route: $Q, message_id: $one}, ok: {body: one, files: {$absent: true}}}
  - {do: queue.read_body, on: old, args: {route: $Q, message_id: $two}, err: ATTACHMENT_UNSUPPORTED}
  - {do: queue.read_body, on: p, args: {route: $Q, message_id: $two}, ok: {body: "", files: [$body]}}
  - {do: queue.reserve, on: p, args: {selector: $Q, reservation: 60, batch: 9}, ok: {messages: [{body: three}]}}
  - do: queue.take
    on: old
    args: {selector: "queue://$REALM/**", reservation: 60, batch: 9, wait: 0, settles: false, attachments: true}
    ok: {deliveries: []}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{message_id: $two, body: ""}], files: [$body]}}
  - {do: queue.enqueue, on: p, args: {route: $Q, body: four}}
  - do: queue.enqueue_batch
    on: p
    args: {route: $Q, entries: [{body: ""}], files: [$body, $attached]}
  - do: queue.take
    on: p
    args: {selector: "queue://$REALM/**", reservation: 60, batch: 9, wait: 0, settles: false, attachments: true}
    ok:
      deliveries: [{body: one, attempt: 1}, {body: four}, {body: ""}]
      files: [$attached, {index: 2, is_body: true, id: $b}, {index: 2, is_body: false, id: $a}]
  - {do: attachment.read, on: p, args: {id: $a, block: 0}, ok: {data: attached}}

  - {start: queue.take, on: p, args: {selector: $Q, reservation: 60, batch: 1, wait: 20, settles: false}, call: first}
  - {start: queue.take, on: p, args: {selector: $Q, reservation: 60, batch: 1, wait: 20, settles: false, attachments: true}, call: second}
  - {start: queue.take, on: p, args: {selector: $Q, reservation: 60, batch: 1, wait: 20, settles: false, attachments: true}, call: third}
  - {do: queue.enqueue, on: p, args: {route: $Q, body: five, files: [$attached]}}
  - {join: second, ok: {deliveries: [{body: five}], files: [$attached]}}
  - each: {in: [six, seven], var: text, steps: [{do: queue.enqueue, on: p, args: {route: $Q, body: $text}}]}
  - {join: first, ok: {deliveries: [{body: six}], files: {$absent: true}}}
  - {join: third, ok: {deliveries: [{body: seven}]}}
