# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-GAPS
title: a follower misses and repeats nothing over a cut, the end of its registration, refusals and a restart
proves: [S-62]
refuses: [S-62]
codes: [STREAM_BUSY, STREAM_UNAUTHORIZED]
subject: client
time: virtual
needs: [stream]
vars: {R: "stream://$REALM/a/b"}
steps:
  - connect: c1
  - connect: c2
  - {do: stream.append, on: c2, args: {route: $R, entries: [{bytes: "00"}, {bytes: "01"}]}}
  - drop: {link: c1, dir: down, message: stream.read, nth: 2}
  - {do: stream.read, on: c1, as: s1, args: {selector: "stream://$REALM/a/*", follow: true, page_size: 1}}
  - settle: all
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {do: sub.read, of: s1, args: {n: 2}, ok: {items: [{bytes: "00"}, {bytes: "01"}]}}
  # The hint is lost with the registration.
  - drop: {link: c1, dir: down, message: stream.notify, times: 0, as: hints}
  - {do: stream.append, on: c2, args: {route: $R, entries: [{bytes: "02"}]}}
  - advance: {ms: 100}
  - lift: hints
  - answer: {link: c1, dir: up, message: stream.read, times: 4, form: refusal, value: {code: STREAM_BUSY, message: full}}
  - {inject: c1, dir: down, message: session.sub_ended, value: {domain: 6, subscription_id: 2, code: 9101, dropped: 1, reason: slow}}
  - settle: all
  - advance: {s: 1}
  - {do: sub.read, of: s1, ok: {items: [{bytes: "02"}]}}
  - drop: {link: c1, dir: down, message: stream.notify, times: 0, as: more}
  - {do: stream.append, on: c2, args: {route: $R, entries: [{bytes: "03"}]}}
  - {do: client.close, on: c2}
  - restart_broker: b1
  - lift: more
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 500}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 3}}
  - settle: all
  - advance: {s: 1}
  - {do: sub.read, of: s1, ok: {items: [{bytes: "03"}]}}
  - settle: all
  - answer: {link: c1, dir: up, message: stream.read, form: refusal, value: {code: STREAM_UNAUTHORIZED, message: denied}}
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "04"}]}}
  - {do: sub.read, of: s1, err: STREAM_UNAUTHORIZED}
  - {do: stream.position, of: s1, ok: {position: 4}}
  - await: {link: c1, dir: down, message: stream.unsubscribe}
