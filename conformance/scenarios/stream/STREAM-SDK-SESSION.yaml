# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-SESSION
title: records that do not fit one request are pipelined in an append session, and committed when all have succeeded
proves: [S-60]
subject: client
time: virtual
needs: [stream]
small_bodies: "only inline records overflow into an append session"
vars:
  R: "stream://$REALM/a/b"
  big: {bytes: {$repeat: {text: "0b", times: 33000}}} # two of them do not fit one request
  part: {bytes: {$repeat: {text: "0c", times: 8000}}}
steps:
  - {connect: c1, args: {in_flight: 6}}
  - {do: stream.append, on: c1, args: {route: $R, entries: {$list: {times: 8, var: i, value: $part}}}, ok: {offset: 0}}
  - count: {link: c1, dir: up, message: stream.begin_wait, is: 0}
  - hold: {link: c1, dir: down, message: stream.append, as: replies}
  - {start: stream.append, on: c1, call: batch, args: {route: $R, entries: {$list: {times: 9, var: i, value: $part}}}}
  - await: {link: c1, dir: up, message: stream.append, n: 3}
  - settle: all
  - count: {link: c1, dir: up, message: stream.append, is: 3}
  - count: {link: c1, dir: up, message: stream.commit, is: 0}
  - release: replies
  - {join: batch, ok: {offset: 8}}
  - count: {link: c1, dir: up, message: stream.commit, where: {sync: true}, is: 1}
  - {do: stream.append, on: c1, args: {route: $R, buffered: true, entries: [$big, $big]}, ok: {offset: 17}}
  - count: {link: c1, dir: up, message: stream.commit, where: {sync: false}, is: 1}
  - {do: stream.info, on: c1, args: {route: $R}, ok: {next: 19}}
always:
  - count: {link: c1, dir: up, message: stream.begin, is: 0}
  - count: {link: c1, dir: up, message: stream.append_batch, is: 1}
