# yaml-language-server: $schema=../schema.json
id: STREAM-CONSUMER-WATCH
title: a watch ends at its time, by CANCEL or with its consumer, and creates the consumer only in other data
proves: [S-96]
refuses: [S-96]
codes: [STREAM_CONSUMER_NOT_FOUND, STREAM_INVALID_SETTING, STREAM_BUSY, REQUEST_CANCELLED]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {limits: {stream_consumer_watches_per_session_max: 2}}}
vars: {S: "stream://$REALM/orders/*", Q: "queue://$REALM/jobs/mail"}
steps:
  - {peer: p, capabilities: [lifecycle, stream_control, consumer_watch]}
  - {do: stream.watch_consumer, on: p, args: {queue: $Q, selector: $S, wait: 2}, err: STREAM_CONSUMER_NOT_FOUND}
  - {do: stream.watch_consumer, on: p, args: {queue: $Q, selector: $S, wait: 2, receipt: x}, err: STREAM_INVALID_SETTING}
  # Two small numbers are the receipt of other data.
  - {do: stream.watch_consumer, on: p, args: {queue: $Q, selector: $S, wait: 2, receipt: xy}, save: {receipt: receipt}}
  - {do: stream.consumer_info, on: p, args: {queue: $Q}, ok: {selector: $S}}
  - set: {watch: {queue: $Q, selector: $S, wait: 2, receipt: $receipt}}
  - {start: stream.watch_consumer, on: p, call: short, args: $watch}
  - {send: p, message: stream.watch_consumer, label: 900, value: $watch}
  - {do: stream.watch_consumer, on: p, args: $watch, err: STREAM_BUSY}
  - {send: p, message: session.cancel, value: {correlation_id: 900}}
  - {expect: p, message: stream.watch_consumer, label: 900, where: {code: REQUEST_CANCELLED}}
  - advance: {ms: 1999}
  - pending: short
  - advance: {ms: 1100}
  - {join: short, ok: {receipt: $receipt}}
  - {start: stream.watch_consumer, on: p, call: last, args: $watch}
  - {do: stream.delete_consumer, on: p, args: {queue: $Q}}
  - {join: last, err: STREAM_CONSUMER_NOT_FOUND}
  - {do: stream.watch_consumer, on: p, args: $watch, err: STREAM_CONSUMER_NOT_FOUND}
