# yaml-language-server: $schema=../schema.json
id: STREAM-CONSUMER-PASSING
title: a consumer passes a stream that has its share, exceeds a full queue for another, and catches up after a restart
proves: [S-98, S-99]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {limits: {queue_depth_max: 4}}}
vars:
  A: "stream://$REALM/orders/a"
  B: "stream://$REALM/orders/b"
  Q: "queue://$REALM/jobs/mail"
steps:
  - {peer: p, capabilities: [lifecycle, stream_control, consumer_watch]}
  - do: stream.append_batch
    on: p
    args:
      route: $A
      sync: true
      wait: 0
      records:
        - {body: a1, metadata: "", discriminator: ""}
        - {body: a2, metadata: "", discriminator: ""}
        - {body: a3, metadata: "", discriminator: ""}
        - {body: a4, metadata: "", discriminator: ""}
        - {body: a5, metadata: "", discriminator: ""}
        - {body: a6, metadata: "", discriminator: ""}
  - {do: stream.append_batch, on: p, args: {route: $B, sync: true, wait: 0, records: [{body: b1, metadata: "", discriminator: ""}]}}
  - {do: stream.create_consumer, on: p, args: {queue: $Q, selector: "stream://$REALM/orders/*", window: 20}}
  - settle: all
  - do: stream.consumer_info
    on: p
    args: {queue: $Q}
    ok: {state: reading, position: 7, unread: 2, unfinished: 5, lag: 7, passed_streams: 1, passed_offsets: 2, furthest_passed: $A}
  - {do: queue.peek, on: p, args: {route: $Q}, ok: {messages: [{body: a1}, {body: a2}, {body: a3}, {body: a4}, {body: b1}]}}
  - restart_broker: b1
  # A client without the capability sees the passed records only as lag.
  - {peer: old, capabilities: [lifecycle, stream_control, job_control]}
  - {do: stream.consumer_info, on: old, args: {queue: $Q}, ok: {lag: 7, passed_streams: {$absent: true}}}
  - {do: queue.purge, on: old, args: {route: $Q}}
  - advance: {s: 2}
  - settle: all
  - {do: queue.peek, on: old, args: {route: $Q}, ok: {messages: [{body: a5}, {body: a6}]}}
  - {do: stream.consumer_info, on: old, args: {queue: $Q}, ok: {unread: 0, lag: 2}}
