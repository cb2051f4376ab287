# yaml-language-server: $schema=../schema.json
id: STREAM-HEADERS
title: readers that ask get a record's type and headers, and the others get the same bodies
proves: [S-80, S-81]
refuses: [S-81]
codes: [STREAM_INVALID_SELECTOR, STREAM_RECORD_TOO_LARGE]
subject: broker
time: real
vars:
  R: "stream://$REALM/a/s"
  trace: [{key: traceparent, value: "00-1"}, {key: empty, value: ""}]
  none: {$absent: true}
  fetch: {selector: $R, position: 0, limit: 9, wait: 0, known_end: 0, fail_on_removed: false}
steps:
  - {peer: p, capabilities: [lifecycle, one_request, stream_control]}
  - {peer: old, capabilities: [lifecycle, one_request]}
  - do: stream.append_batch
    on: p
    args: {route: $R, sync: true, wait: 0, records: [{body: a, metadata: "", discriminator: ""}, {body: b, metadata: "", discriminator: "", headers: $trace}]}
  - {do: stream.begin, on: p, args: {route: $R}, save: {s: append_session}}
  - {do: stream.append, on: p, args: {append_session: $s, expected_offset: 2, body: x, headers: [{key: "", value: v}]}, err: STREAM_INVALID_SELECTOR}
  - {do: stream.append, on: p, args: {append_session: $s, expected_offset: 2, body: x, headers: [{key: k, value: v}, {key: k, value: w}]}, err: STREAM_INVALID_SELECTOR}
  - do: stream.append
    on: p
    args: {append_session: $s, expected_offset: 2, body: {$repeat: {text: x, times: 63000}}, headers: [{key: k, value: {$repeat: {text: v, times: 2400}}}]}
    err: STREAM_RECORD_TOO_LARGE
  - {do: stream.append, on: p, args: {append_session: $s, expected_offset: 2, body: c, discriminator: paid, headers: $trace}}
  - {do: stream.commit, on: p, args: {append_session: $s, sync: true}}
  - do: stream.fetch
    on: p
    args: $fetch
    ok: {records: [{body: a, discriminator: $none, headers: $none}, {body: b, discriminator: $none, headers: $trace}, {body: c, discriminator: paid, headers: $trace}]}
  - {do: stream.last, on: p, args: {route: $R}, ok: {entry: {body: c}, discriminator: paid, headers: $trace}}
  - {do: stream.fetch, on: old, args: $fetch, ok: {records: [{body: a}, {body: b, headers: $none}, {body: c, discriminator: $none, headers: $none}]}}
  - {do: stream.last, on: old, args: {route: $R}, ok: {entry: {body: c}, discriminator: $none, headers: $none}}
