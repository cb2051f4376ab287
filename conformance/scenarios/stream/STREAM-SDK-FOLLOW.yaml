# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-FOLLOW
title: a follower waits in the broker, takes no slot meanwhile, and holds up no drain
proves: [S-62]
subject: client
time: virtual
needs: [stream]
vars: {R: "stream://$REALM/a/b"}
steps:
  - {connect: c1, args: {in_flight: 1}}
  - connect: c2
  - {do: stream.append, on: c2, args: {route: $R, entries: [{bytes: "00"}, {bytes: "01"}, {bytes: "02"}]}}
  - {do: stream.read, on: c1, as: s1, args: {selector: "stream://**", follow: true, except_types: [noise], page_size: 2}}
  - {do: sub.read, of: s1, args: {n: 3}, ok: {items: [{bytes: "00"}, {bytes: "01"}, {bytes: "02"}]}}
  - await: {link: c1, dir: up, message: stream.fetch, where: {position: 3, wait: {$min: 1}, until: {$absent: true}}}
  - {do: stream.info, on: c1, args: {route: $R}, ok: {next: 3}}
  # No time passes between a commit and its delivery.
  - {do: stream.append, on: c2, args: {route: "stream://$REALM/a/c", entries: [{bytes: "03"}]}}
  - {do: sub.read, of: s1, ok: {items: [{bytes: "03"}]}}
  - {do: stream.append, on: c2, args: {route: "stream://$REALM/a/d", entries: [{bytes: "04"}]}}
  - {do: sub.read, of: s1, ok: {items: [{bytes: "04"}]}}
  # Filtered records wake a parked FETCH, and the position passes them.
  - await: {link: c1, dir: up, message: stream.fetch, where: {position: 5}}
  - settle: all
  - {do: stream.append, on: c2, args: {route: $R, entries: [{type: noise}, {type: noise}]}}
  - await: {link: c1, dir: up, message: stream.fetch, where: {position: 7}}
  - settle: all
  # A wait of three heartbeats outlasts the request timeout. In one step the broker would close the session as idle.
  - mark: idle
  - repeat: {times: 3, steps: [{advance: {ms: $bound.heartbeat_ms}}]}
  - await: {link: c1, dir: down, message: stream.fetch, since: idle, where: {next: 7}}
  - settle: all
  - {do: stream.position, of: s1, ok: {position: 7}}
  - count: {link: c1, dir: up, message: stream.fetch, since: idle, is: 1}
  - count: {link: c1, dir: up, message: session.cancel, is: 0}
  - {do: sub.close, of: s1}
  - await: {link: c1, dir: down, message: stream.fetch, where: {code: REQUEST_CANCELLED}}
  - each:
      in: [{client: c1, reader: s2}, {client: c2, reader: s3}]
      var: row
      steps:
        - {do: stream.read, on: $row.client, as: $row.reader, args: {selector: $R, follow: true, from: 4}}
        - {do: sub.read, of: $row.reader, ok: {items: [{offset: 4}]}}
        - await: {link: $row.client, dir: up, message: stream.fetch, where: {selector: $R, position: 5}}
  - settle: all
  - {do: client.close, on: c1}
  - {do: sub.read, of: s2, err: {code: sub.lost, reason: client_closed}}
  - {do: client.drain, on: c2}
  - {do: sub.read, of: s3, err: {code: sub.lost, reason: client_closed}}
always:
  - count: {link: c1, dir: up, message: stream.subscribe, is: 0}
  - count: {link: c1, dir: up, message: stream.read, is: 0}
