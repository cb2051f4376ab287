# yaml-language-server: $schema=../schema.json
id: STREAM-BOUNDS
title: a record or an append session beyond a bound is refused and the session stays usable, until it is idle
proves: [S-10, S-12, S-13, S-15, S-36, S-42]
refuses: [S-10, S-12, S-13, S-15, S-36]
codes: [STREAM_BUSY, STREAM_RECORD_TOO_LARGE, STREAM_SESSION_NOT_FOUND]
subject: broker
time: virtual
broker:
  settings:
    limits:
      {stream_sessions_per_session_max: 2, stream_sessions_per_family_max: 3, streams_per_family_max: 4, stream_session_idle_ms: 2000,
       stream_batch_events_max: 2, stream_batch_bytes_max: 70000, stream_batch_total_bytes_max: 100000}
vars:
  R: "stream://a/b" # 14 bytes with a resource
  body: {$repeat: {text: x, times: {$sum: [$bound.stream_record_bytes_max, -14, -1]}}}
  half: {$repeat: {text: x, times: 40000}}
steps:
  - peer: p1
  - peer: p2
  - {do: stream.begin, on: p1, args: {route: $R/a}, save: {a: append_session}}
  - {do: stream.begin, on: p1, args: {route: $R/b}, save: {b: append_session}}
  - {do: stream.begin, on: p1, args: {route: $R/c}, err: STREAM_BUSY}
  - {do: stream.begin, on: p2, args: {route: $R/c}, save: {c: append_session}}
  - {do: stream.begin, on: p2, args: {route: $R/d}, err: STREAM_BUSY}
  - {do: stream.append, on: p1, args: {append_session: $a, expected_offset: 0, body: $body, metadata: mm}, err: STREAM_RECORD_TOO_LARGE}
  - {do: stream.append, on: p1, args: {append_session: $a, expected_offset: 0, body: $body, metadata: m}}
  - {do: stream.append, on: p2, args: {append_session: $c, expected_offset: 0, body: $half}, err: STREAM_BUSY}
  - {do: stream.commit, on: p1, args: {append_session: $a, sync: true}}
  - do: stream.read
    on: p1
    args: {selector: "stream://**", from_offset: 0, limit: 1}
    ok: {page: {items: [{content: {entry: {body: $body, metadata: m}}}]}}
  - {do: stream.append, on: p2, args: {append_session: $c, expected_offset: 0, body: $half}}
  - {do: stream.append, on: p2, args: {append_session: $c, expected_offset: 1, body: $half}, err: STREAM_RECORD_TOO_LARGE}
  - {do: stream.append, on: p2, args: {append_session: $c, expected_offset: 1, body: x}}
  - {do: stream.append, on: p2, args: {append_session: $c, expected_offset: 2, body: x}, err: STREAM_RECORD_TOO_LARGE}
  - {do: stream.commit, on: p2, args: {append_session: $c, sync: true}}
  - {do: stream.get_metadata, on: p2, args: {route: $R/c}, ok: {metadata: {record_count: 2, max_batch_events: 2, max_batch_bytes: 70000}}}
  - each:
      in: [0, 1]
      var: offset
      steps: [{advance: {ms: 1999}}, {do: stream.append, on: p1, args: {append_session: $b, expected_offset: $offset, body: idle}}]
  - advance: {ms: 2050}
  - {broker_stats: b1, is: {append_sessions: 0}}
  - {do: stream.commit, on: p1, args: {append_session: $b, sync: true}, err: STREAM_SESSION_NOT_FOUND}
  - each:
      in: [b, d]
      var: leaf
      steps:
        - {do: stream.begin, on: p2, args: {route: $R/$leaf}, save: {s: append_session}}
        - {do: stream.append, on: p2, args: {append_session: $s, expected_offset: 0, body: x}}
        - {do: stream.commit, on: p2, args: {append_session: $s, sync: true}}
  - {do: stream.begin, on: p2, args: {route: $R/e}, err: STREAM_BUSY}
  - {do: stream.begin, on: p2, args: {route: $R/a}}
