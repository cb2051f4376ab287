# yaml-language-server: $schema=../schema.json
id: OUTBOX-SDK-SMALL-MESSAGES
title: a message that the broker would not accept fails its put and not the outbox
refuses: [X-26]
broker: {settings: {limits: {frame_recv_max: 8192}}}
transports: [tcp]
auth: [anonymous]
auth_reason: "these are ordinary requests of the first session"
subject: client
time: virtual
needs: [levels, queue]
small_bodies: "it tests a size limit"
steps:
  - connect: c1
  - {do: outbox.open, on: c1, as: box, args: {route: "queue://$REALM/a/b", level: accepted}}
  - {do: outbox.put, of: box, args: {bytes: {$repeat: {text: "00", times: 8192}}}, err: config.invalid}
  - {do: outbox.put, of: box, args: {bytes: {$repeat: {text: "00", times: 7000}}}, ok: {number: 1}}
  - {do: outbox.drain, of: box, ok: {accepted: 1, unknown: 0, unsent: 0}}
