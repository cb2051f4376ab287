# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-PAGES
title: a global read is one moment, also over a restart, and a page that does not lead on is an error
proves: [S-61]
refuses: [S-61]
subject: client
time: virtual
needs: [stream]
vars:
  R: "stream://$REALM/a/b"
  first: {concrete_route: "stream://$REALM/a/b", resource_offset: 1, area_offset: 1, realm_offset: 1, created_at: 1, body: a, metadata: ""}
  third: {concrete_route: "stream://$REALM/a/b", resource_offset: 3, area_offset: 3, realm_offset: 3, created_at: 1, body: a, metadata: ""}
steps:
  - connect: c1
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "00"}, {bytes: "01"}, {bytes: "02"}]}}
  - drop: {link: c1, dir: up, message: stream.fetch, nth: 2}
  - {do: stream.read, on: c1, as: s1, args: {selector: "stream://**", page_size: 1}}
  - await: {link: c1, dir: up, message: stream.fetch, at: read, n: 2}
  - settle: all
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "03"}]}}
  - restart_broker: b1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {do: sub.read, of: s1, args: {n: 9}, ok: {items: [{bytes: "00"}, {bytes: "01"}, {bytes: "02"}]}}
  - {do: stream.position, of: s1, ok: {position: 3}}
  - {peer: p, capabilities: [lifecycle, one_request]}
  - {do: stream.locate, on: p, args: {selector: $R}, save: {id: data_id}}
  # An empty page that moves is followed by the next.
  - answer: {link: c1, dir: up, message: stream.fetch, form: reply, value: {data_id: $id, next: 3, end: 4, removed: 0, records: []}}
  - {do: stream.read, on: c1, as: s2, args: {selector: $R}}
  - {do: sub.read, of: s2, args: {n: 9}, ok: {items: [{bytes: "03"}]}}
  - count: {link: c1, dir: up, message: stream.fetch, where: {wait: {$min: 1}}, is: 0}
  - each:
      in:
        - {follow: false, next: 2, records: []}
        - {follow: true, next: 2, records: []}
        - {follow: true, next: 1, records: []}
        - {follow: false, next: 4, records: [$first]}
        - {follow: false, next: 3, records: [$third]}
      var: row
      steps:
        - answer: {link: c1, dir: up, message: stream.fetch, form: reply, value: {data_id: $id, next: $row.next, end: 4, removed: 0, records: $row.records}}
        - {do: stream.read, on: c1, as: s3, args: {selector: $R, from: 2, follow: $row.follow}}
        - {do: sub.read, of: s3, err: protocol.violation}
        - {do: stream.position, of: s3, ok: {position: 2}}
