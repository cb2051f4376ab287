# yaml-language-server: $schema=../schema.json
id: OUTBOX-SDK-FULL
title: a full outbox blocks, fails or drops, and a draining client waits for it
proves: [X-26, X-29]
refuses: [X-26, X-29]
transports: [tcp]
auth: [anonymous]
auth_reason: "these are ordinary requests of the first session"
subject: client
time: virtual
needs: [levels, queue]
small_bodies: "it tests a size limit"
vars:
  Q: "queue://$REALM/a/b"
steps:
  - connect: c1
  - hold: {link: c1, dir: down, message: queue.enqueue_batch, as: slow}
  - {do: outbox.open, on: c1, as: fails, args: {route: $Q, full: fail, level: accepted, max_bytes: 2}}
  - {do: outbox.put, of: fails, args: {bytes: "010101"}, ok: {number: 1}}
  - {do: outbox.put, of: fails, args: {bytes: "01"}, err: request.overload}
  - {do: outbox.wait, of: fails, args: {number: 1, level: stored}, err: config.invalid}
  - {do: outbox.wait, of: fails, args: {number: 2, level: accepted}, err: config.invalid}
  - {do: outbox.open, on: c1, as: drops, args: {route: $Q, full: drop, level: accepted, max_messages: 1}}
  - {do: outbox.put, of: drops, args: {bytes: "02"}, ok: {number: 1}}
  - {do: outbox.put, of: drops, args: {bytes: "03"}, ok: {number: 0}}
  - {do: outbox.wait, of: drops, args: {number: 0, level: accepted}, err: request.overload}
  - {do: outbox.open, on: c1, as: blocks, args: {route: $Q, level: accepted, max_messages: 1}}
  - {do: outbox.put, of: blocks, args: {bytes: "04"}}
  - {do: outbox.put, of: blocks, args: {options: {priority: "101"}}, err: config.invalid}
  - {start: outbox.put, of: blocks, call: blocked, args: {bytes: "05", delay_ms: 60000}}
  - settle: all
  - pending: blocked
  - release: slow
  - {join: blocked, ok: {number: 2}}
  - {do: outbox.drain, of: drops, ok: {accepted: 1, stored: 0, dropped: 1}}
  - {do: outbox.wait, of: blocks, args: {number: 2, level: accepted}}
  - settle: all
  - hold: {link: c1, dir: down, message: queue.enqueue_batch, as: slower}
  - {do: outbox.put, of: fails, args: {bytes: "06"}}
  - settle: all
  - {do: outbox.put, of: fails, args: {bytes: "07"}}
  - {start: client.drain, on: c1, call: draining}
  - settle: all
  - pending: draining
  - release: slower
  - join: draining
  - {do: outbox.drain, of: fails, ok: {accepted: 3, unknown: 0, unsent: 0}}
  - peer: p
  - {do: queue.peek, on: p, args: {route: $Q, state: delayed}, ok: {messages: {$len: 1}}}
  - {do: queue.peek, on: p, args: {route: $Q, state: ready}, ok: {messages: {$len: 5}}}
always:
  - count: {link: c1, dir: up, message: commit.sync, is: 0}
