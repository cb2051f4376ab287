# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-PAGES
title: a global read is one moment, also over a restart, and a page that does not lead on is an error
proves: [S-61]
refuses: [S-61]
subject: client
time: virtual
needs: [stream]
vars: {R: "stream://$REALM/a/b"}
steps:
  - connect: c1
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "00"}, {bytes: "01"}, {bytes: "02"}]}}
  - drop: {link: c1, dir: up, message: stream.read, nth: 2}
  - {do: stream.read, on: c1, as: s1, args: {selector: "stream://**", page_size: 1}}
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
  # An empty page that moves is followed by the next.
  - answer: {link: c1, dir: up, message: stream.read, form: reply, value: {page: {items: [], last_resource: 2, has_more: true}}}
  - {do: stream.read, on: c1, as: s2, args: {selector: $R}}
  - {do: sub.read, of: s2, args: {n: 9}, ok: {items: [{bytes: "03"}]}}
  - each:
      in:
        - {follow: false, page: {items: [], last_resource: 1, has_more: true}}
        - {follow: true, page: {items: [], last_resource: 1, has_more: true}}
        - {follow: true, page: {items: [], last_resource: 0, has_more: true}}
        - follow: false
          page:
            items: [{concrete_route: $R, content: {$variant: stored, entry: {resource_offset: 1, body: a, created_at: 1}}}]
            last_resource: 3
            has_more: false
      var: row
      steps:
        - answer: {link: c1, dir: up, message: stream.read, form: reply, value: {page: $row.page}}
        - {do: stream.read, on: c1, as: s3, args: {selector: $R, from: 2, follow: $row.follow}}
        - {do: sub.read, of: s3, err: protocol.violation}
        - {do: stream.position, of: s3, ok: {position: 2}}
