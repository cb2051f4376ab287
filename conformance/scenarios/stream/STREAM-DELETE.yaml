# yaml-language-server: $schema=../schema.json
id: STREAM-DELETE
title: a deleted or empty stream frees its slot and keeps its offsets, and readers learn what they have missed
proves: [S-75, S-76, S-77]
refuses: [S-75, S-76, S-77]
codes: [STREAM_BUSY, STREAM_RECORDS_REMOVED, STREAM_SESSION_ALREADY_ACTIVE]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {stream_retention: {"stream://r/a/aged": age=1s}, limits: {streams_per_family_max: 2}}}
vars: {R: "stream://r/a", x: {body: x, metadata: "", discriminator: ""}}
steps:
  - peer: p1
  - {do: stream.append_batch, on: p1, args: {route: $R/kept, records: [$x], sync: true, wait: 0}}
  - {do: stream.append_batch, on: p1, args: {route: $R/gone, records: [$x, $x], sync: true, wait: 0}}
  - {do: stream.append_batch, on: p1, args: {route: $R/aged, records: [$x], sync: true, wait: 0}, err: STREAM_BUSY}
  - {do: stream.begin, on: p1, args: {route: $R/gone}, save: {s: append_session}}
  - {do: stream.delete, on: p1, args: {route: $R/gone}, err: STREAM_SESSION_ALREADY_ACTIVE}
  - {do: stream.rollback, on: p1, args: {append_session: $s}}
  - each: {in: [gone, gone, unknown], var: leaf, steps: [{do: stream.delete, on: p1, args: {route: $R/$leaf}}]}
  - {do: stream.get_metadata, on: p1, args: {route: $R/gone}, ok: {$exact: true}}
  - {do: stream.append_batch, on: p1, args: {route: $R/aged, records: [$x], sync: true, wait: 0}}
  - advance: {s: 3}
  - {do: stream.append_batch, on: p1, args: {route: $R/new, records: [$x], sync: true, wait: 0}}
  - {do: stream.delete, on: p1, args: {route: $R/new}}
  - advance: {s: 1}
  - restart_broker: b1
  - peer: p2
  - {do: stream.append_batch, on: p2, args: {route: $R/gone, records: [$x], sync: true, wait: 0}, ok: {first_offset: 2}}
  - {do: stream.get_metadata, on: p2, args: {route: $R/aged}, ok: {metadata: {last: 0, record_count: 0}}}
  - do: stream.fetch
    on: p2
    args: {selector: $R/*, position: 0, limit: 9, wait: 0, known_end: 0, fail_on_removed: false}
    ok: {next: 6, removed: 4, records: [{area_offset: 0}, {resource_offset: 2, area_offset: 5, realm_offset: 5}]}
  - {do: stream.fetch, on: p2, args: {selector: $R/*, position: 0, limit: 9, wait: 0, known_end: 0, fail_on_removed: true}, ok: {next: 1, removed: 0}}
  - {do: stream.fetch, on: p2, args: {selector: $R/*, position: 1, limit: 9, wait: 0, known_end: 0, fail_on_removed: true}, err: STREAM_RECORDS_REMOVED}
