# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-APPEND
title: the records of an append are sent without waiting for each other, and committed when all have succeeded
proves: [S-60]
codes: [STREAM_SESSION_ALREADY_ACTIVE, STREAM_BUSY]
subject: client
time: virtual
needs: [stream]
vars: {R: "stream://$REALM/a/b"}
steps:
  - {connect: c1, args: {in_flight: 6}}
  - {do: stream.last, on: c1, args: {route: $R}, ok: {offset: {$absent: true}}}
  - {do: stream.info, on: c1, args: {route: $R}, ok: {first: 0, next: 0}}
  - {do: stream.append, on: c1, args: {route: "stream://$REALM/other/a", entries: [{bytes: "00"}, {bytes: "00"}]}, ok: {offset: 0}}
  - {do: stream.append, on: c1, args: {route: "stream://$REALM/a/c", entries: [{bytes: "00"}]}, ok: {offset: 0}}
  - mark: batch
  - hold: {link: c1, dir: down, message: stream.append, as: replies}
  - {start: stream.append, on: c1, call: batch, args: {route: $R, entries: {$list: {times: 9, var: i, value: {bytes: "0$i"}}}}}
  - settle: all
  - count: {link: c1, dir: up, message: stream.append, since: batch, is: 3}
  - count: {link: c1, dir: up, message: stream.commit, since: batch, is: 0}
  - release: replies
  - {join: batch, ok: {offset: 0}}
  - count: {link: c1, dir: up, message: stream.commit, where: {sync: true}, is: 3}
  # It waits for its turn.
  - peer: p
  - {do: stream.begin, on: p, args: {route: $R}, save: {held: append_session}}
  - answer: {link: c1, dir: up, message: stream.begin, form: refusal, value: {code: STREAM_BUSY, message: full}}
  - {start: stream.append, on: c1, call: second, args: {route: $R, buffered: true, entries: [{bytes: "0a", metadata: "0b", type: t}]}}
  - settle: all
  - advance: {ms: 2}
  - await: {link: c1, dir: down, message: stream.begin, where: {code: STREAM_SESSION_ALREADY_ACTIVE}}
  - {do: stream.rollback, on: p, args: {append_session: $held}}
  - advance: {ms: 8}
  - {join: second, ok: {offset: 9}}
  - count: {link: c1, dir: up, message: stream.commit, where: {sync: false}, is: 1}
  - {do: stream.append, on: c1, args: {route: $R}, ok: {offset: 10}}
  - do: stream.last
    on: c1
    args: {route: $R}
    ok: {route: $R, offset: 9, area_offset: 10, realm_offset: 12, global_offset: {$absent: true}, position: 10, bytes: "0a", metadata: "0b",
         created_at_ms: {$min: 1893456000000, $max: 1893456001000}}
  - do: stream.info
    on: c1
    args: {route: $R}
    ok: {first: 0, next: 10, area_next: 11, realm_next: 13, max_age_ms: 0, max_batch_records: $bound.stream_batch_events_max,
         max_batch_bytes: $bound.stream_batch_bytes_max}
  - {do: stream.append, on: c1, args: {route: "stream://$REALM/a/*"}, err: config.invalid}
  - {do: stream.last, on: c1, args: {route: "stream://$REALM/a/*"}, err: config.invalid}
  - {do: stream.info, on: c1, args: {route: "stream://$REALM/a/*"}, err: config.invalid}
