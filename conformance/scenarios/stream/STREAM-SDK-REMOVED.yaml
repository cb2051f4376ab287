# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-REMOVED
title: a reader passes over removed records, or fails at the first one if it asked to
proves: [S-65]
refuses: [S-65]
codes: [STREAM_RECORDS_REMOVED]
subject: client
time: virtual
needs: [stream, methods]
vars: {R: "stream://$REALM/a/b"}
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
        - {do: stream.read, on: c1, as: s2, args: {selector: "stream://$REALM/a/*", follow: $follow, fail_on_removed: true}}
        - {do: sub.read, of: s2, ok: {items: [{bytes: "00"}]}}
        - {do: sub.read, of: s2, err: {code: STREAM_RECORDS_REMOVED, retry: never}}
        - {do: stream.position, of: s2, ok: {position: 1}}
  - {do: stream.read, on: c1, as: s3, args: {selector: $R, from: 2, fail_on_removed: true}}
  - {do: sub.read, of: s3, args: {n: 9}, ok: {items: [{bytes: "03"}]}}
