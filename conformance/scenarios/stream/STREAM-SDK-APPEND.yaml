# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-APPEND
title: an append is one request, which is sent again only after it was rejected as busy
proves: [S-60]
refuses: [S-60]
codes: [STREAM_BUSY, STREAM_RECORD_TOO_LARGE]
subject: client
time: virtual
needs: [stream]
vars: {R: "stream://$REALM/a/b"}
steps:
  - connect: c1
  - {do: stream.last, on: c1, args: {route: $R}, ok: {offset: {$absent: true}}}
  - {do: stream.info, on: c1, args: {route: $R}, ok: {first: 0, next: 0}}
  - {do: stream.append, on: c1, args: {route: "stream://$REALM/other/a", entries: [{bytes: "00"}, {bytes: "00"}]}, ok: {offset: 0}}
  - {do: stream.append, on: c1, args: {route: "stream://$REALM/a/c", entries: [{bytes: "00"}]}, ok: {offset: 0}}
  - {do: stream.append, on: c1, args: {route: $R, entries: {$list: {times: 9, var: i, value: {bytes: "0$i"}}}}, ok: {offset: 0}}
  - count: {link: c1, dir: up, message: stream.append_batch, where: {sync: true, expected_offset: {$absent: true}}, is: 3}
  - answer: {link: c1, dir: up, message: stream.append_batch, times: 4, form: refusal, value: {code: STREAM_BUSY, message: full}}
  - {start: stream.append, on: c1, call: busy, args: {route: $R, buffered: true, entries: [{bytes: "0a", metadata: "0b", type: t}]}}
  - settle: all
  - advance: {s: 2}
  - {join: busy, ok: {offset: 9}}
  - count: {link: c1, dir: up, message: stream.append_batch, at: read, where: {sync: false}, is: 5}
  - do: stream.append
    on: c1
    args: {route: $R, entries: [{bytes: "0a"}, {metadata: {$repeat: {text: "00", times: $bound.stream_record_bytes_max}}}]}
    err: {code: STREAM_RECORD_TOO_LARGE, outcome: rejected}
  - do: stream.append
    on: c1
    args: {route: $R, entries: [{bytes: "0a"}, {type: {$repeat: {text: ab, times: $bound.stream_discriminator_bytes_max}}}]}
    err: config.invalid
  - {do: stream.append, on: c1, args: {route: $R}, ok: {offset: 10}}
  - do: stream.last
    on: c1
    args: {route: $R}
    ok: {route: $R, offset: 9, area_offset: 10, realm_offset: 12, global_offset: {$absent: true}, position: 10, bytes: "0a", metadata: "0b",
         created_at_ms: {$min: 1893456000000, $max: 1893456002000}}
  - do: stream.info
    on: c1
    args: {route: $R}
    ok: {first: 0, next: 10, area_next: 11, realm_next: 13, max_age_ms: 0, max_batch_records: $bound.stream_batch_events_max,
         max_batch_bytes: $bound.stream_batch_bytes_max}
  - {do: stream.append, on: c1, args: {route: "stream://$REALM/a/*"}, err: config.invalid}
  - {do: stream.last, on: c1, args: {route: "stream://$REALM/a/*"}, err: config.invalid}
  - {do: stream.info, on: c1, args: {route: "stream://$REALM/a/*"}, err: config.invalid}
always:
  - count: {link: c1, dir: up, message: stream.begin, is: 0}
  - count: {link: c1, dir: up, message: stream.begin_wait, is: 0}
