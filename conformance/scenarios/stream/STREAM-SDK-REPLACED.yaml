# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-REPLACED
title: a reader fails when its position belongs to other data, or its log has gone back
proves: [S-64, S-67]
refuses: [S-64]
codes: [STREAM_LOG_REPLACED]
subject: client
time: virtual
needs: [stream]
brokers: {b2: {}}
vars: {R: "stream://$REALM/a/b"}
steps:
  - connect: c1
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "00"}, {bytes: "01"}]}}
  - {do: stream.read, on: c1, as: s1, args: {selector: $R, follow: true}}
  - {do: sub.read, of: s1, args: {n: 2}, ok: {items: [{bytes: "00"}, {bytes: "01"}]}}
  - {do: stream.position, of: s1, ok: {position: 2}, save: {id: data_id, stored: cursor}}
  - await: {link: c1, dir: up, message: stream.fetch, where: {position: 2, data_id: $id, known_end: 2}}
  # A stored position is valid with its identity.
  - {do: stream.read, on: c1, as: s2, args: {selector: $R, from: 1, data_id: $id}}
  - {do: sub.read, of: s2, args: {n: 9}, ok: {items: [{bytes: "01"}]}}
  - each:
      in: [{selector: $R, from: 1, data_id: 1}, {selector: $R, from: 3, data_id: $id}, {selector: $R, from: 3}]
      var: row
      steps:
        - {do: stream.read, on: c1, as: s3, args: $row}
        - {do: sub.read, of: s3, err: {code: STREAM_LOG_REPLACED, retry: never}}
        - {do: stream.position, of: s3, ok: {position: $row.from}}
  - each:
      in: ["1-1@$R", "${id}-3@$R", "3"]
      var: cursor
      steps:
        - {do: stream.read, on: c1, as: s3, args: {selector: $R, cursor: $cursor, follow: true}}
        - {do: sub.read, of: s3, err: STREAM_LOG_REPLACED}
        - {do: stream.position, of: s3, ok: {cursor: $cursor}}
  # The other data has a longer log of the same name.
  - {link: c2, to: b2}
  - connect: c2
  - {do: stream.append, on: c2, args: {route: $R, entries: [{bytes: "0a"}, {bytes: "0b"}, {bytes: "0c"}]}}
  - {do: stream.read, on: c2, as: s4, args: {selector: $R, cursor: $stored}}
  - {do: sub.read, of: s4, err: STREAM_LOG_REPLACED}
  - {swap: c1, to: b2}
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - advance: {ms: 250}
  - {do: sub.read, of: s1, err: STREAM_LOG_REPLACED}
  - {do: stream.position, of: s1, ok: {position: 2, data_id: $id}}
