# yaml-language-server: $schema=../schema.json
id: STREAM-BATCH
title: one request appends all its records or none, and writers wait for an append session in order
proves: [S-70, S-72]
refuses: [S-70, S-72]
codes: [STREAM_CONCURRENCY_CONFLICT, STREAM_RECORD_TOO_LARGE, STREAM_SESSION_ALREADY_ACTIVE, REQUEST_CANCELLED]
subject: broker
time: virtual
vars:
  R: "stream://$REALM/a/s"
  x: {body: x, metadata: "", discriminator: ""}
  large: {body: {$repeat: {text: x, times: $bound.stream_record_bytes_max}}, metadata: "", discriminator: ""}
steps:
  - each: {in: [p1, p2, p3], var: p, steps: [{peer: $p}]}
  - {do: stream.append_batch, on: p1, args: {route: $R, records: [], expected_offset: 0, sync: true, wait: 0}, ok: {first_offset: 0}}
  - {do: stream.get_metadata, on: p1, args: {route: $R}, ok: {$exact: true}}
  - {do: stream.append_batch, on: p1, args: {route: $R, records: [$x, $x], expected_offset: 0, sync: true, wait: 0}, ok: {first_offset: 0}}
  - {do: stream.append_batch, on: p1, args: {route: $R, records: [$x], expected_offset: 1, sync: true, wait: 0}, err: STREAM_CONCURRENCY_CONFLICT}
  - {do: stream.append_batch, on: p1, args: {route: $R, records: [$x, $large], sync: true, wait: 0}, err: STREAM_RECORD_TOO_LARGE}
  - {do: stream.append_batch, on: p1, args: {route: $R, records: [$x], sync: false, wait: 0}, ok: {first_offset: 2}}

  - {do: stream.begin_wait, on: p1, args: {route: $R, wait: 0}, ok: {next_offset: 3}, save: {s: append_session}}
  - {do: stream.append_batch, on: p2, args: {route: $R, records: [$x], sync: true, wait: 0}, err: STREAM_SESSION_ALREADY_ACTIVE}
  - {start: stream.append_batch, on: p2, args: {route: $R, records: [$x], sync: true, wait: 5000}, call: first}
  - settle: all
  - {start: stream.begin_wait, on: p3, args: {route: $R, wait: 5000}, call: second}
  - settle: all
  - {start: stream.append_batch, on: p2, args: {route: $R, records: [$x], sync: true, wait: 1000}, call: late}
  - settle: all
  - {send: p1, message: stream.begin_wait, label: 900, value: {route: $R, wait: 5000}}
  - {send: p1, message: session.cancel, value: {correlation_id: 900}}
  - {expect: p1, message: stream.begin_wait, label: 900, where: {code: REQUEST_CANCELLED}}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 3, body: x}}
  - {do: stream.commit, on: p1, args: {append_session: $s, sync: true}}
  - {join: first, ok: {first_offset: 4}}
  - {join: second, ok: {next_offset: 5}}
  - advance: {ms: 999}
  - pending: late
  - advance: {ms: 51}
  - {join: late, err: STREAM_SESSION_ALREADY_ACTIVE}
