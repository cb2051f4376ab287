# yaml-language-server: $schema=../schema.json
id: STREAM-CONSUMERS
title: a consumer makes one job of each record up to its window, keeps its position over a restart, and can be changed, moved and deleted
proves: [S-90, S-91, S-92, S-93, S-94]
refuses: [S-90, S-91, S-92, S-94]
codes: [STREAM_CONSUMER_NOT_FOUND, STREAM_CONSUMER_CONFLICT, STREAM_INVALID_SETTING]
subject: broker
transports: [tcp]
time: virtual
vars:
  A: "stream://$REALM/orders/a"
  S: "stream://$REALM/orders/*"
  Q: "queue://$REALM/jobs/mail"
  definition: {queue: $Q, selector: $S, except_types: [seen], window: 2}
  first:
    body: x
    headers:
      $set:
        - {key: fitz-stream, value: $A}
        - {key: fitz-offset, value: "0"}
        - {key: fitz-time, value: "2030-01-01T00:00:00.000Z"}
        - {key: fitz-type, value: paid}
        - {key: fitz-metadata, value: "bQ=="}
steps:
  - {peer: p1, capabilities: [lifecycle, stream_control]}
  - {do: stream.consumer_info, on: p1, args: {queue: $Q}, err: STREAM_CONSUMER_NOT_FOUND}
  - {do: stream.create_consumer, on: p1, args: {queue: "queue://$REALM/jobs/*", selector: $S}, err: STREAM_INVALID_SETTING}
  - {do: stream.create_consumer, on: p1, args: {queue: $Q, selector: $S, start: end, since: 1}, err: STREAM_INVALID_SETTING}
  - {do: stream.create_consumer, on: p1, args: $definition}
  - {do: stream.create_consumer, on: p1, args: {queue: $Q, selector: $S}, err: STREAM_CONSUMER_CONFLICT}
  - do: stream.append_batch
    on: p1
    args:
      route: $A
      sync: true
      wait: 0
      records:
        - {body: x, metadata: m, discriminator: paid}
        - {body: filtered, metadata: "", discriminator: seen}
        - {body: second, metadata: "", discriminator: ""}
        - {body: third, metadata: "", discriminator: ""}
  - settle: all
  - {do: queue.peek, on: p1, args: {route: $Q}, ok: {messages: [$first, {body: second}]}}
  - restart_broker: b1
  - {peer: p2, capabilities: [lifecycle, stream_control]}
  - {do: stream.create_consumer, on: p2, args: $definition}
  - settle: all
  - {do: stream.consumer_info, on: p2, args: {queue: $Q}, ok: {state: window_full, position: 3, unread: 1, unfinished: 2, lag: 3, removed: 0}}
  - {do: stream.update_consumer, on: p2, args: {queue: $Q, selector: $A}, err: STREAM_INVALID_SETTING}
  - {do: stream.update_consumer, on: p2, args: {queue: $Q, selector: $S}}
  - settle: all
  - {do: stream.seek_consumer, on: p2, args: {queue: $Q, position: 9}, ok: {position: 4}}
  - {do: stream.seek_consumer, on: p2, args: {queue: $Q, position: 3}, ok: {position: 3}}
  - settle: all
  - {do: stream.delete_consumer, on: p2, args: {queue: $Q}, ok: {deleted: true}}
  - {do: stream.seek_consumer, on: p2, args: {queue: $Q}, err: STREAM_CONSUMER_NOT_FOUND}
  - {do: queue.peek, on: p2, args: {route: $Q}, ok: {messages: [$first, {body: second}, {body: third}, {body: third}]}}
