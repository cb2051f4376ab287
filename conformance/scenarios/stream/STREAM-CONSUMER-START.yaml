# yaml-language-server: $schema=../schema.json
id: STREAM-CONSUMER-START
title: a consumer starts at the end or at a time, and a record's headers reach its job unless they are the broker's
proves: [S-90, S-91, S-93]
refuses: [S-93]
subject: broker
transports: [tcp]
time: virtual
vars:
  A: "stream://$REALM/orders/a"
  Q: "queue://$REALM/jobs/mail"
  job:
    body: new
    headers:
      $set:
        - {key: k, value: v}
        - {key: fitz-stream, value: $A}
        - {key: fitz-offset, value: "1"}
        - {key: fitz-time, value: "2030-01-01T00:00:01.000Z"}
steps:
  - {peer: p1, capabilities: [lifecycle, stream_control]}
  - {do: stream.append_batch, on: p1, args: {route: $A, sync: true, wait: 0, records: [{body: old, metadata: "", discriminator: ""}]}}
  - {do: stream.create_consumer, on: p1, args: {queue: $Q, selector: $A, start: end}}
  - advance: {s: 1}
  - {do: stream.begin, on: p1, args: {route: $A}, save: {s: append_session}}
  - do: stream.append
    on: p1
    args: {append_session: $s, expected_offset: 1, body: new, headers: [{key: k, value: v}, {key: fitz-type, value: forged}]}
  - {do: stream.commit, on: p1, args: {append_session: $s, sync: true}}
  - settle: all
  - {do: queue.peek, on: p1, args: {route: $Q}, ok: {messages: [$job]}}
  - {do: stream.seek_consumer, on: p1, args: {queue: $Q, since: 1893456000500}, ok: {position: 1}}
  - settle: all
  - {do: queue.peek, on: p1, args: {route: $Q}, ok: {messages: [$job, $job]}}
