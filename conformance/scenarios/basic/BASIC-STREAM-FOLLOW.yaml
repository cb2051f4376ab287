# yaml-language-server: $schema=../schema.json
id: BASIC-STREAM-FOLLOW
title: a follower reads the stored records, and then each new one once
proves: [S-62]
subject: client
time: real
first_level: stream
needs: [stream]
budget_ms: 30000
vars: {R: "stream://$REALM/a/b"}
steps:
  - connect: c1
  - connect: c2
  - {do: stream.append, on: c2, args: {route: $R, entries: [{bytes: "00"}]}}
  - {do: stream.read, on: c1, as: s1, args: {selector: $R, follow: true}}
  - {do: sub.read, of: s1, ok: {items: [{offset: 0, bytes: "00"}]}}
  - each:
      in: ["01", "02"]
      var: body
      steps:
        - {do: stream.append, on: c2, args: {route: $R, entries: [{bytes: $body}]}}
        - {do: sub.read, of: s1, ok: {items: [{bytes: $body}]}}
  - {do: sub.close, of: s1}
