# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-GAPS
title: a follower misses and repeats nothing over a cut, transient errors, a restart and a GOAWAY
proves: [S-62]
refuses: [S-62]
codes: [STREAM_BUSY, STREAM_UNAUTHORIZED]
subject: client
time: virtual
needs: [stream]
vars: {R: "stream://$REALM/a/b"}
steps:
  - connect: c1
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "00"}, {bytes: "01"}]}}
  - drop: {link: c1, dir: down, message: stream.fetch, nth: 2}
  - {do: stream.read, on: c1, as: s1, args: {selector: "stream://$REALM/a/*", follow: true, page_size: 1}}
  - await: {link: c1, dir: down, message: stream.fetch, at: read, n: 2}
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - advance: {ms: 250}
  - {do: sub.read, of: s1, args: {n: 2}, ok: {items: [{bytes: "00"}, {bytes: "01"}]}}
  - await: {link: c1, dir: up, message: stream.fetch, where: {position: 2}}
  - answer: {link: c1, dir: up, message: stream.fetch, times: 4, form: refusal, value: {code: STREAM_BUSY, message: full}}
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "02"}, {bytes: "03"}]}}
  - settle: all
  - advance: {s: 4}
  - {do: sub.read, of: s1, args: {n: 2}, ok: {items: [{bytes: "02"}, {bytes: "03"}]}}
  - settle: all
  - restart_broker: b1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 500}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 3}}
  - settle: all
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "04"}]}}
  - advance: {s: 1}
  - {do: sub.read, of: s1, ok: {items: [{bytes: "04"}]}}
  - settle: all
  # The client leaves at once, although its FETCH is unanswered.
  - {inject: c1, dir: down, message: session.goaway, value: {code: 9201, grace_ms: 20000, reason: restart}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 1000}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 4}}
  - settle: all
  - advance: {s: 1}
  - answer: {link: c1, dir: up, message: stream.fetch, form: refusal, value: {code: STREAM_UNAUTHORIZED, message: denied}}
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "05"}]}}
  - {do: sub.read, of: s1, ok: {items: [{bytes: "05"}]}}
  - {do: sub.read, of: s1, err: STREAM_UNAUTHORIZED}
  - {do: stream.position, of: s1, ok: {position: 6}}
