# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-FOLLOW
title: a follower subscribes before it reads, and reads on after every hint
proves: [S-62]
subject: client
time: virtual
needs: [stream]
vars: {R: "stream://$REALM/a/b"}
steps:
  - connect: c1
  - connect: c2
  - hold: {link: c1, dir: up, message: stream.subscribe, as: subscribing}
  - {do: stream.read, on: c1, as: s1, args: {selector: "stream://**", follow: true, except_types: [noise], page_size: 2}}
  - settle: all
  - {do: stream.append, on: c2, args: {route: $R, entries: [{bytes: "00"}, {bytes: "01"}, {bytes: "02"}]}}
  - advance: {ms: 100}
  - count: {link: c1, dir: up, message: stream.read, at: read, is: 0}
  # Commits come behind the last page, and their hints before its reply: they are one further read.
  - hold_alone: {link: c1, dir: down, message: stream.read, nth: 2, as: last}
  - release: subscribing
  - settle: all
  - {do: stream.append, on: c2, args: {route: "stream://$REALM/a/c", entries: [{bytes: "03"}]}}
  - {do: stream.append, on: c2, args: {route: "stream://$REALM/a/d", entries: [{bytes: "04"}]}}
  - await: {link: c1, dir: down, message: stream.notify, n: 2}
  - settle: all
  - release: last
  - {do: sub.read, of: s1, args: {n: 5}, ok: {items: [{bytes: "00"}, {bytes: "01"}, {bytes: "02"}, {bytes: "03"}, {bytes: "04"}]}}
  - settle: all
  - count: {link: c1, dir: up, message: stream.read, is: 3}
  - {do: stream.append, on: c2, args: {route: $R, entries: [{type: noise}, {type: noise}]}}
  - await: {link: c1, dir: down, message: stream.read, n: 4}
  - settle: all
  - {do: stream.position, of: s1, ok: {position: 7}}
  - {do: sub.close, of: s1}
  - await: {link: c1, dir: down, message: stream.unsubscribe}
  - {do: stream.read, on: c1, as: s2, args: {selector: $R, follow: true, from: 4}}
  - {do: sub.read, of: s2, ok: {items: [{offset: 4}]}}
  - settle: all
  - {do: client.close, on: c1}
  - {do: sub.read, of: s2, err: {code: sub.lost, reason: client_closed}}
