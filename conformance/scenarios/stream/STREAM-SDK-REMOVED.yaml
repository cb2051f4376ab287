# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-REMOVED
title: a reader begins with the records that exist, and fails at one that was removed after its position
proves: [S-65]
refuses: [S-65]
codes: [STREAM_RECORDS_REMOVED]
subject: client
time: virtual
needs: [stream, methods]
vars: {R: "stream://$REALM/a/b", A: "stream://$REALM/a/*"}
steps:
  - connect: c1
  - {do: stream.append, on: c1, args: {route: "stream://$REALM/a/c", entries: [{bytes: "00"}]}}
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "01"}, {bytes: "02"}]}}
  - {do: method.call, on: c1, args: {method: stream.delete, values: {route: $R}}}
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "03"}]}, ok: {offset: 2}}
  - each:
      in: [false, true]
      var: follow
      steps:
        - {do: stream.read, on: c1, as: s1, args: {selector: $R, follow: $follow}}
        - {do: sub.read, of: s1, ok: {items: [{bytes: "03", position: 3}]}}
        - {do: sub.close, of: s1}
        # The records before the first removed one are delivered.
        - {do: stream.read, on: c1, as: s2, args: {selector: $A, follow: $follow, fail_on_removed: true}}
        - {do: sub.read, of: s2, ok: {items: [{bytes: "00"}]}}
        - {do: sub.read, of: s2, err: {code: STREAM_RECORDS_REMOVED, retry: never}}
        - {do: stream.position, of: s2, ok: {position: 1}}
  - {do: stream.read, on: c1, as: s3, args: {selector: $R, from: 2, fail_on_removed: true}}
  - {do: sub.read, of: s3, args: {n: 9}, ok: {items: [{bytes: "03"}]}}
  - {do: stream.position, of: s3, save: {id: data_id}}
  # A reader with a position fails, unless it asks to skip.
  - each:
      in:
        - {fails: {selector: $R, from: 1}, skips: {selector: $R, from: 1, skip_removed: true}}
        - {fails: {selector: $R, data_id: $id}, skips: {selector: $R, data_id: $id, skip_removed: true}}
        - {fails: {selector: $R, cursor: "1"}, skips: {selector: $R, cursor: "1", skip_removed: true}}
        - {fails: {selector: $R, cursor: "${id}-0@$R"}, skips: {selector: $R, cursor: "${id}-0@$R", skip_removed: true}}
      var: row
      steps:
        - {do: stream.read, on: c1, as: s4, args: $row.fails}
        - {do: sub.read, of: s4, err: STREAM_RECORDS_REMOVED}
        - {do: stream.read, on: c1, as: s4, args: $row.skips}
        - {do: sub.read, of: s4, args: {n: 9}, ok: {items: [{bytes: "03"}]}}
  # Without a position it passes the gaps of every page. Its cursor is a position, so a reader with that fails.
  - {do: stream.read, on: c1, as: s5, args: {selector: $A, page_size: 1}}
  - {do: sub.read, of: s5, args: {n: 9}, ok: {items: [{bytes: "00", cursor: "${id}-1@$A"}, {bytes: "03", cursor: "${id}-4@$A"}]}}
  - {do: stream.read, on: c1, as: s5, args: {selector: $A, since_ms: 1000, page_size: 1}}
  - {do: sub.read, of: s5, args: {n: 9}, ok: {items: [{bytes: "00"}, {bytes: "03"}]}}
  - {do: stream.read, on: c1, as: s5, args: {selector: $A, cursor: "${id}-1@$A"}}
  - {do: sub.read, of: s5, err: STREAM_RECORDS_REMOVED}
  # A record beyond the horizon is never passed, even if it follows a gap below it.
  - hold: {link: c1, dir: up, message: stream.fetch, where: {position: 1}, as: second}
  - {do: stream.read, on: c1, as: s6, args: {selector: $A, page_size: 1, follow: true}}
  - {do: sub.read, of: s6, ok: {items: [{bytes: "00"}]}}
  - connect: c2
  - {do: stream.append, on: c2, args: {route: $R, entries: [{bytes: "04"}]}}
  - {do: method.call, on: c2, args: {method: stream.delete, values: {route: $R}}}
  - {do: stream.append, on: c2, args: {route: $R, entries: [{bytes: "05"}, {bytes: "06"}]}}
  - release: second
  - {do: sub.read, of: s6, err: STREAM_RECORDS_REMOVED}
  - {do: stream.position, of: s6, ok: {cursor: "${id}-4@$A"}}
  # In a single stream the horizon ends with the first record.
  - hold: {link: c1, dir: up, message: stream.fetch, where: {position: 5}, as: slow}
  - {do: stream.read, on: c1, as: s7, args: {selector: $R, page_size: 1}}
  - {do: sub.read, of: s7, ok: {items: [{bytes: "05", cursor: "${id}-5@$R"}]}}
  - {do: method.call, on: c2, args: {method: stream.delete, values: {route: $R}}}
  - release: slow
  - {do: sub.read, of: s7, err: STREAM_RECORDS_REMOVED}
