# yaml-language-server: $schema=../schema.json
id: STREAM-CONSUMER-SMALL-WINDOW
title: a consumer exceeds a full queue by its small window and no further, and continues when there is room
proves: [S-99]
refuses: [S-99]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {limits: {queue_depth_max: 1, stream_consumer_small_window_max: 2}}}
vars:
  Q: "queue://$REALM/jobs/mail"
steps:
  - {peer: p, capabilities: [lifecycle, stream_control, job_control]}
  - each:
      in: [a, b, c]
      var: name
      steps:
        - do: stream.append_batch
          on: p
          args: {route: "stream://$REALM/orders/$name", sync: true, wait: 0, records: [{body: $name, metadata: "", discriminator: ""}]}
  - {do: stream.create_consumer, on: p, args: {queue: $Q, selector: "stream://$REALM/orders/*"}}
  - settle: all
  - {do: stream.consumer_info, on: p, args: {queue: $Q}, ok: {state: queue_full, unread: 1, unfinished: 2}}
  - {do: queue.peek, on: p, args: {route: $Q}, ok: {messages: [{body: a}, {body: b}]}}
  - {do: queue.purge, on: p, args: {route: $Q}}
  - advance: {s: 2}
  - settle: all
  - {do: queue.peek, on: p, args: {route: $Q}, ok: {messages: [{body: c}]}}
