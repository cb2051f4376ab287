# yaml-language-server: $schema=../schema.json
id: STREAM-SET-RETENTION
title: a stream's own retention applies at once and within the operator's rules, and lasts until the stream is deleted
proves: [S-82]
refuses: [S-82]
codes: [STREAM_INVALID_SETTING, STREAM_BUSY]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {stream_retention: {"stream://r/**": age=100s}, limits: {stream_retention_family_bytes_max: 200, session_idle_ms: 600000}}}
vars:
  R: "stream://r/a/s"
  x: {body: xxxxxxxxxx, metadata: "", discriminator: ""}
  fetch: {selector: $R, position: 0, limit: 9, wait: 0, known_end: 0, fail_on_removed: false}
steps:
  - peer: p1
  - {do: stream.append_batch, on: p1, args: {route: $R, records: [$x], sync: true, wait: 0}}
  - advance: {s: 20}
  - {do: stream.append_batch, on: p1, args: {route: $R, records: [$x, $x, $x], sync: true, wait: 0}}
  - {do: stream.set_retention, on: p1, args: {route: $R, max_age: 101}, err: STREAM_INVALID_SETTING}
  - {do: stream.set_retention, on: p1, args: {route: $R, max_age: 10}, ok: {max_age: 10, max_bytes: 0}}
  - {do: stream.fetch, on: p1, args: $fetch, ok: {removed: 1, records: {$len: 3}}}
  - {do: stream.set_retention, on: p1, args: {route: $R, max_bytes: 20}, ok: {max_age: 10, max_bytes: 20}}
  - {do: stream.set_retention, on: p1, args: {route: "stream://r/a/other", max_age: 1}, err: STREAM_BUSY}
  - advance: {s: 2}
  - restart_broker: b1
  - peer: p2
  - {do: stream.get_metadata, on: p2, args: {route: $R}, ok: {metadata: {first: 2, record_count: 2, ttl_seconds: 10}}}
  - {do: stream.set_retention, on: p2, args: {route: $R, max_age: 0}, ok: {max_age: 100, max_bytes: 20}}
  - {do: stream.delete, on: p2, args: {route: $R}}
  - {do: stream.set_retention, on: p2, args: {route: $R}, ok: {max_age: 100, max_bytes: 0}}
  - {do: stream.set_retention, on: p2, args: {route: "stream://r/a/other", max_age: 1}}
