# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-WAIT
title: an append waits in the broker for an open append session, and takes no slot meanwhile
proves: [S-60]
refuses: [S-60]
codes: [STREAM_SESSION_ALREADY_ACTIVE]
subject: client
time: virtual
needs: [stream]
vars:
  R: "stream://$REALM/a/b"
  big: {bytes: {$repeat: {text: "0b", times: 33000}}} # two of them do not fit one request
steps:
  - {connect: c1, args: {in_flight: 1, request_timeout_ms: 2000}}
  - peer: p
  - {set: {pair: stream.begin_wait}, when: {bodies: small}}
  - {set: {pair: stream.append_batch}, when: {bodies: large}} # large bodies take no room in the request
  - each:
      in:
        - {message: stream.append_batch, entries: [{bytes: "0a"}], offset: 0, next: 1}
        - {message: $pair, entries: [$big, $big], offset: 1, next: 3}
      var: row
      steps:
        - {do: stream.begin, on: p, args: {route: $R}, save: {held: append_session}}
        - mark: abandoning
        - {start: stream.append, on: c1, call: abandoned, args: {route: $R, entries: $row.entries}}
        - await: {link: c1, dir: down, message: session.parked, since: abandoning}
        - {do: stream.info, on: c1, args: {route: $R}, ok: {next: $row.offset}}
        - cancel: abandoned
        - {join: abandoned, cancelled: true}
        - await: {link: c1, dir: down, message: $row.message, since: abandoning, where: {code: REQUEST_CANCELLED}}
        - mark: expiring
        - {start: stream.append, on: c1, call: late, args: {route: $R, entries: $row.entries}}
        - await: {link: c1, dir: down, message: session.parked, since: expiring}
        - settle: all
        - advance: {s: 2}
        - {join: late, err: {code: STREAM_SESSION_ALREADY_ACTIVE, outcome: rejected}}
        - mark: waiting
        - {start: stream.append, on: c1, call: patient, args: {route: $R, entries: $row.entries}}
        - await: {link: c1, dir: down, message: session.parked, since: waiting}
        - settle: all
        - advance: {s: 1}
        - {do: stream.rollback, on: p, args: {append_session: $held}}
        - {join: patient, ok: {offset: $row.offset}}
        - count: {link: c1, dir: up, message: $row.message, since: abandoning, is: 3}
        - {do: stream.info, on: c1, args: {route: $R}, ok: {next: $row.next}}
