# yaml-language-server: $schema=../schema.json
id: STREAM-FETCH
title: a FETCH reads a page or waits for a record, at a position that belongs to one identity of the data
proves: [S-73, S-74, S-78, S-79]
refuses: [S-74, S-79]
codes: [STREAM_BUSY, STREAM_LOG_REPLACED, REQUEST_CANCELLED]
subject: broker
time: virtual
broker: {settings: {limits: {stream_followers_per_session_max: 1}}}
vars:
  R: "stream://$REALM/a/s"
  A: "stream://$REALM/a/*"
  a: {body: a, metadata: m, discriminator: ""}
  b: {body: b, metadata: "", discriminator: ""}
  tail: {selector: $A, position: 4, limit: 9, wait: 1000, known_end: 4, fail_on_removed: false}
steps:
  - each: {in: [p1, p2], var: p, steps: [{peer: $p}]}
  - {do: stream.append_batch, on: p1, args: {route: $R, records: [$a, $b], sync: false, wait: 0}}
  - do: stream.fetch
    on: p2
    args: {selector: $A, position: 0, until: 1, limit: 9, wait: 0, known_end: 0, fail_on_removed: false}
    ok: {next: 1, end: 2, removed: 0, records: [{concrete_route: $R, resource_offset: 0, area_offset: 0, body: a, metadata: m}]}
    save: {id: data_id}
  - {start: stream.fetch, on: p2, args: {selector: $A, position: 2, limit: 9, wait: 1000, data_id: $id, known_end: 2, fail_on_removed: false}, call: woken}
  - advance: {ms: 5}
  - pending: woken
  - {do: stream.fetch, on: p2, args: {selector: $R, position: 2, limit: 9, wait: 1000, known_end: 0, fail_on_removed: false}, err: STREAM_BUSY}
  - {do: stream.append_batch, on: p1, args: {route: $R, records: [$b, $a], sync: true, wait: 0}}
  - {join: woken, ok: {next: 4, end: 4, records: [{body: b}, {body: a}]}}

  - {start: stream.fetch, on: p2, args: $tail, call: idle}
  - advance: {ms: 999}
  - pending: idle
  - advance: {ms: 51}
  - {join: idle, ok: {next: 4, end: 4, records: []}}
  - {send: p2, message: stream.fetch, label: 900, value: $tail}
  - {send: p2, message: session.cancel, value: {correlation_id: 900}}
  - {expect: p2, message: stream.fetch, label: 900, where: {code: REQUEST_CANCELLED}, next: true}

  - {do: stream.locate, on: p2, args: {selector: $A}, ok: {position: 4, data_id: $id}}
  - {do: stream.last, on: p2, args: {route: $R}, save: {time: entry.created_at}}
  - {do: stream.locate, on: p2, args: {selector: $A, since: $time}, ok: {position: 2}}
  - {do: stream.locate, on: p2, args: {selector: $R, since: {$sum: [$time, 1]}}, ok: {position: 4}}

  - {do: stream.fetch, on: p2, args: {selector: $R, position: 9, limit: 9, wait: 0, known_end: 4, fail_on_removed: false}, ok: {next: 9, end: 4}}
  - {do: stream.fetch, on: p2, args: {selector: $R, position: 0, limit: 9, wait: 0, known_end: 5, fail_on_removed: false}, err: STREAM_LOG_REPLACED}
  - do: stream.fetch
    on: p2
    args: {selector: $R, position: 0, limit: 9, wait: 0, data_id: {$sum: [$id, 1]}, known_end: 0, fail_on_removed: false}
    err: STREAM_LOG_REPLACED
