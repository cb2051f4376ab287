# yaml-language-server: $schema=../schema.json
id: STREAM-APPEND
title: one append session for each resource stores its records whole, at the offsets that it expects
proves: [S-10, S-11, S-14, S-15, S-16, S-19, S-35, S-40, S-42, C-08]
refuses: [S-10, S-11, S-14, S-15, S-35]
codes: [STREAM_SESSION_ALREADY_ACTIVE, STREAM_CONCURRENCY_CONFLICT, STREAM_SESSION_NOT_FOUND, STREAM_INVALID_SELECTOR]
subject: broker
time: real
vars: {R: "stream://$REALM/a/s", most: {$repeat: {text: m, times: $bound.stream_ingest_metadata_max}}, nothing: {$exact: true}}
steps:
  - peer: p1
  - peer: p2
  - each:
      in: [{route: "stream://$REALM/a/*"}, {route: "stream://$REALM/__area__/s"}, {route: $R, ingest_metadata: "${most}m"}]
      var: args
      steps: [{do: stream.begin, on: p1, args: $args, err: STREAM_INVALID_SELECTOR}]
  # Neither a ROLLBACK nor a COMMIT without records creates the resource.
  - {do: stream.begin, on: p1, args: {route: $R, ingest_metadata: $most}, ok: {data: {$hex: "0000000000000000"}}, save: {s: append_session}}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 0, body: undone}}
  - {do: stream.rollback, on: p1, args: {append_session: $s}}
  - {do: stream.commit, on: p1, args: {append_session: $s, sync: true}, err: STREAM_SESSION_NOT_FOUND}
  - {do: stream.begin, on: p1, args: {route: $R}, save: {s: append_session}}
  - {do: stream.commit, on: p1, args: {append_session: $s, sync: true}, ok: {data: ""}}
  - {do: stream.get_metadata, on: p2, args: {route: $R}, ok: $nothing}

  - {do: stream.begin, on: p1, args: {route: $R}, save: {s: append_session}}
  - each: {in: [p1, p2], var: p, steps: [{do: stream.begin, on: $p, args: {route: $R}, err: STREAM_SESSION_ALREADY_ACTIVE}]}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 1, body: x}, err: STREAM_CONCURRENCY_CONFLICT}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 0, body: a}, ok: {assigned_offset: 0}}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 0, body: x}, err: STREAM_CONCURRENCY_CONFLICT}
  - {do: stream.append, on: p2, args: {append_session: $s, expected_offset: 1, body: x}, err: STREAM_SESSION_NOT_FOUND}
  - {do: stream.commit, on: p2, args: {append_session: $s, sync: true}, err: STREAM_SESSION_NOT_FOUND}
  - {do: stream.rollback, on: p2, args: {append_session: $s}, err: STREAM_SESSION_NOT_FOUND}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 1, body: b, metadata: "", discriminator: ""}, ok: {assigned_offset: 1}}
  - {do: stream.last, on: p1, args: {route: $R}, ok: $nothing}
  - {send: p1, hex: "ff025a 0009 0000000000000001 02"}
  - {expect: p1, message: stream.commit, where: {code: STREAM_INVALID_SELECTOR}}
  - {do: stream.commit, on: p1, args: {append_session: $s, sync: false}}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 2, body: x}, err: STREAM_SESSION_NOT_FOUND}
  - {do: stream.last, on: p2, args: {route: $R}, ok: {entry: {resource_offset: 1, area_offset: 1, realm_offset: 1, body: b, metadata: {$absent: true}}}}

  - {do: stream.begin, on: p2, args: {route: $R}, ok: {data: {$hex: "0000000000000002"}}, save: {s: append_session}}
  - {do: stream.append, on: p2, args: {append_session: $s, expected_offset: 0, body: x}, err: STREAM_CONCURRENCY_CONFLICT}
  - {do: stream.append, on: p2, args: {append_session: $s, expected_offset: 2, body: closed}}
  - disconnect: p2
  - eventually: {steps: [{do: stream.begin, on: p1, args: {route: $R}, ok: {data: {$hex: "0000000000000002"}}}]}
  - do: stream.get_metadata
    on: p1
    args: {route: $R}
    ok:
      metadata:
        {first: 0, last: 1, record_count: 2, area_watermark: 2, realm_watermark: 2, ttl_seconds: {$absent: true},
         max_batch_events: $bound.stream_batch_events_max, max_batch_bytes: $bound.stream_batch_bytes_max}
