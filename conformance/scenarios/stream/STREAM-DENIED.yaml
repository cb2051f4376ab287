# yaml-language-server: $schema=../schema.json
id: STREAM-DENIED
title: a writer needs no permission to read, a reader needs it for all that its selector matches, and families share no stream
proves: [S-02, S-19, S-41, S-76, S-82, A-24]
refuses: [S-41, S-76, S-82, A-37]
codes: [STREAM_UNAUTHORIZED]
auth: [token]
auth_reason: it is about tokens
subject: broker
time: real
vars: {R: "stream://$REALM/a/s", denied: {code: STREAM_UNAUTHORIZED, text: "unauthorized: permission denied"}}
steps:
  - {mint: reads, permissions: ["stream://$REALM/*/*#read"]}
  - {mint: writes, permissions: ["$R#write"]}
  - {mint: other, family: ops}
  - {peer: reader, token: $reads}
  - {peer: writer, token: $writes}
  - {peer: stranger, token: $other}
  - each: {in: [reader, stranger], var: p, steps: [{do: stream.subscribe, on: $p, args: {selector: "stream://$REALM/**"}}]}
  - {do: stream.begin, on: reader, args: {route: $R}, err: $denied}
  - {do: stream.begin, on: stranger, args: {route: $R}}
  - {do: stream.begin, on: writer, args: {route: $R}, ok: {data: {$len: 8}}, save: {s: append_session}}
  - {do: stream.append, on: writer, args: {append_session: $s, expected_offset: 0, body: x}}
  - {do: stream.commit, on: writer, args: {append_session: $s, sync: true}}
  - {expect: reader, message: stream.notify}
  - {do: stream.read, on: writer, args: {selector: $R, from_offset: 0, limit: 1}, err: $denied}
  - {do: stream.last, on: writer, args: {route: $R}, err: $denied}
  - {do: stream.get_metadata, on: writer, args: {route: "stream://$REALM/a/*"}, err: $denied}
  - {do: stream.subscribe, on: writer, args: {selector: $R}, err: $denied}
  - {do: stream.read, on: reader, args: {selector: "stream://*/a/s", from_offset: 0, limit: 1}, err: $denied}
  - {do: stream.last, on: reader, args: {route: "stream://$REALM/a/*"}, ok: {$exact: true}}
  - {do: stream.read, on: reader, args: {selector: "stream://$REALM/**", from_offset: 0, limit: 1}, ok: {page: {items: {$len: 1}}}}
  - {do: stream.read, on: stranger, args: {selector: "stream://$REALM/**", from_offset: 0, limit: 1}, ok: {page: {items: []}}}
  - count: {peer: stranger, dir: down, message: stream.notify, is: 0}
  - {do: stream.append_batch, on: reader, args: {route: $R, records: [], sync: true, wait: 0}, err: $denied}
  - {do: stream.begin_wait, on: reader, args: {route: $R, wait: 0}, err: $denied}
  - {do: stream.fetch, on: writer, args: {selector: $R, position: 0, limit: 1, wait: 0, known_end: 0, fail_on_removed: false}, err: $denied}
  - {do: stream.locate, on: writer, args: {selector: $R}, err: $denied}
  - {do: stream.delete, on: writer, args: {route: $R}, err: $denied}
  - {do: stream.set_retention, on: writer, args: {route: $R, max_age: 60}, err: $denied}
  - {mint: owns, permissions: ["$R#*"]}
  - {peer: owner, token: $owns}
  - {do: stream.set_retention, on: owner, args: {route: $R, max_age: 60}}
  - {do: stream.delete, on: owner, args: {route: $R}}
