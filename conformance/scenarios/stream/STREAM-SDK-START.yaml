# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-START
title: a reader starts at the end or at a time, which it looks up once
proves: [S-63]
refuses: [S-63]
subject: client
time: virtual
needs: [stream]
vars: {R: "stream://$REALM/a/b"}
steps:
  - connect: c1
  - {do: stream.append, on: c1, args: {route: "stream://$REALM/a/c", entries: [{bytes: "00"}]}}
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "01"}]}}
  - advance: {s: 1}
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "02"}]}}
  - {do: stream.last, on: c1, args: {route: $R}, save: {at: created_at_ms}}
  - each:
      in:
        - {args: {selector: $R, since_ms: $at}, end: 2, items: [{bytes: "02", position: 2}]}
        - {args: {selector: "stream://$REALM/a/*", since_ms: $at, page_size: 1}, end: 3, items: [{bytes: "02", position: 3}]}
        - {args: {selector: $R, since_ms: 1000, page_size: 1}, end: 2, items: [{bytes: "01"}, {bytes: "02"}]}
        - {args: {selector: $R, since_ms: 1893456009000}, end: 2, items: []}
        - {args: {selector: "stream://**", from_end: true, cursor: ""}, end: 3, items: []}
      var: row
      steps:
        - {do: stream.read, on: c1, as: s1, args: $row.args}
        - {do: sub.read, of: s1, args: {n: 9}, ok: {items: $row.items}}
        - {do: stream.position, of: s1, ok: {position: $row.end, data_id: {$min: 1}}}
  - count: {link: c1, dir: up, message: stream.locate, is: 5}
  - mark: invalid
  - each:
      in:
        - {selector: $R, from: 1, from_end: true}
        - {selector: $R, from: 1, since_ms: $at}
        - {selector: $R, from_end: true, since_ms: $at}
        - {selector: $R, cursor: "1", from: 1}
        - {selector: $R, cursor: "1", from_end: true}
        - {selector: $R, cursor: "1", since_ms: $at}
        - {selector: $R, cursor: "1-1@$R", data_id: 1}
        - {selector: $R, fail_on_removed: true, skip_removed: true}
      var: row
      steps:
        - {do: stream.read, on: c1, as: s2, args: $row}
        - {do: sub.read, of: s2, err: config.invalid}
  - count: {link: c1, dir: up, message: stream.locate, since: invalid, is: 0}
  # A follower retries its LOCATE, and does not look for the end again after a reconnect.
  - mark: following
  - answer: {link: c1, dir: up, message: stream.locate, times: 4, form: refusal, value: {code: STREAM_BUSY, message: full}}
  - {do: stream.read, on: c1, as: s3, args: {selector: $R, follow: true, from_end: true}}
  - settle: all
  - advance: {s: 4}
  - await: {link: c1, dir: up, message: stream.fetch, since: following, where: {position: 2, data_id: {$min: 1}}}
  - connect: c2
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - {do: stream.append, on: c2, args: {route: $R, entries: [{bytes: "03"}]}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - advance: {ms: 250}
  - {do: sub.read, of: s3, ok: {items: [{bytes: "03", position: 3}]}}
  - count: {link: c1, dir: up, message: stream.locate, at: read, since: following, is: 5}
