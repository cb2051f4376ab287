# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-WRITER
title: a writer appends only where it expects to, so that an unknown outcome can be resolved
proves: [S-60]
refuses: [S-60]
codes: [STREAM_CONCURRENCY_CONFLICT]
subject: client
time: virtual
needs: [stream]
vars:
  R: "stream://$REALM/a/b"
  big: {bytes: {$repeat: {text: "0b", times: 33000}}} # two of them do not fit one request
steps:
  - connect: c1
  - {do: stream.writer, on: c1, as: w1, args: {route: $R, offset: 0}}
  - {do: stream.append, of: w1, args: {entries: [{bytes: "00"}, {bytes: "01"}]}, ok: {offset: 0, next: 2}}
  # The broker has not seen the request.
  - drop: {link: c1, dir: up, message: stream.append_batch}
  - {start: stream.append, of: w1, call: unseen, args: {entries: [{bytes: "02"}]}}
  - settle: all
  - cut: c1
  - {join: unseen, err: {code: conn.lost, outcome: unknown}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {do: stream.append, of: w1, args: {entries: [{bytes: "02"}]}, ok: {offset: 2, next: 3}}
  # It has.
  - mark: seen
  - drop: {link: c1, dir: down, message: stream.append_batch}
  - {start: stream.append, of: w1, call: seen, args: {entries: [{bytes: "03"}]}}
  - await: {link: c1, dir: down, message: stream.append_batch, since: seen, at: read}
  - restart_broker: b1
  - {join: seen, err: {code: conn.lost, outcome: unknown}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 500}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 3}}
  - settle: all
  - {do: stream.append, of: w1, args: {entries: [{bytes: "03"}]}, err: {code: STREAM_CONCURRENCY_CONFLICT, outcome: rejected}}
  - {do: stream.append, of: w1, err: STREAM_CONCURRENCY_CONFLICT}
  - {do: stream.writer, on: c1, as: w2, args: {route: $R, offset: 4, buffered: true}}
  - {do: stream.append, of: w2, args: {entries: [{bytes: "04"}]}, ok: {offset: 4, next: 5}}
  - count: {link: c1, dir: up, message: stream.append_batch, where: {sync: false}, is: 1}
  - {do: stream.read, on: c1, as: s1, args: {selector: $R}}
  - {do: sub.read, of: s1, args: {n: 9}, ok: {items: [{bytes: "00"}, {bytes: "01"}, {bytes: "02"}, {bytes: "03"}, {bytes: "04"}]}}
  # The same holds in an append session.
  - {do: stream.append, of: w1, args: {entries: [$big, $big]}, err: {code: STREAM_CONCURRENCY_CONFLICT, outcome: rejected}}
  - {do: stream.append, of: w2, args: {entries: [$big, $big]}, ok: {offset: 5, next: 7}}
  - when: {bodies: small}
    repeat:
      times: 1
      steps:
        - mark: session
        - drop: {link: c1, dir: up, message: stream.commit}
        - {start: stream.append, of: w2, call: large, args: {entries: [$big, $big]}}
        - await: {link: c1, dir: up, message: stream.commit, since: session, at: read}
        - cut: c1
        - {join: large, err: {code: conn.lost, outcome: unknown}}
