# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-ROLLBACK
title: an append session that fails or is abandoned stores nothing and frees its log
proves: [S-60]
refuses: [S-60]
codes: [STREAM_RECORD_TOO_LARGE, STREAM_BUSY]
subject: client
time: virtual
needs: [stream]
small_bodies: "only inline records overflow into an append session"
vars:
  R: "stream://$REALM/a/b"
  big: {bytes: {$repeat: {text: "0b", times: 33000}}} # two of them do not fit one request
steps:
  - connect: c1
  # The first error is reported, not the conflict of the record after it.
  - do: stream.append
    on: c1
    args: {route: $R, entries: [$big, {metadata: {$repeat: {text: "00", times: $bound.stream_record_bytes_max}}}, {bytes: "0c"}]}
    err: {code: STREAM_RECORD_TOO_LARGE, outcome: rejected}
  - do: stream.append
    on: c1
    args: {route: $R, entries: [$big, $big, {type: {$repeat: {text: ab, times: $bound.stream_discriminator_bytes_max}}}]}
    err: config.invalid
  - each:
      in: [{message: stream.begin_wait, rule: begun}, {message: stream.append, rule: appended}]
      var: row
      steps:
        - settle: all
        - mark: leaving
        - hold: {link: c1, dir: down, message: $row.message, as: $row.rule}
        - {start: stream.append, on: c1, call: left, args: {route: $R, entries: [$big, $big]}}
        - await: {link: c1, dir: down, message: $row.message, at: read, since: leaving}
        - settle: all
        - cancel: left
        - {join: left, cancelled: true}
        - release: $row.rule
        - settle: all
        - {broker_stats: b1, is: {append_sessions: 0}}
  - count: {link: c1, dir: up, message: stream.commit, is: 0}
  - answer: {link: c1, dir: up, message: stream.commit, form: refusal, value: {code: STREAM_BUSY, message: full}}
  - {do: stream.append, on: c1, args: {route: $R, entries: [$big, $big]}, err: {code: STREAM_BUSY, outcome: rejected}}
  - settle: all
  - {broker_stats: b1, is: {append_sessions: 0}}
  - mark: losing
  - drop: {link: c1, dir: down, message: stream.append}
  - {start: stream.append, on: c1, call: lost, args: {route: $R, entries: [$big, $big]}}
  - await: {link: c1, dir: down, message: stream.append, at: read, since: losing}
  - settle: all
  - cut: c1
  - {join: lost, err: {code: conn.lost, outcome: rejected}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {do: stream.append, on: c1, args: {route: $R}, ok: {offset: 0}}
