# yaml-language-server: $schema=../schema.json
id: TRANSFER-SDK-DRAIN
title: an upload finishes after GOAWAY, although the session whose ticket it uses has left
proves: [T-40, T-52]
transports: [tcp]
auth: [token]
auth_reason: only a client with a token presents a ticket
subject: client
time: virtual
needs: [transfer]
vars:
  large: {$repeat: {text: "01020304050607", times: 18000}} # three blocks, which all differ
steps:
  - connect: c1
  - {do: source.open, as: s, args: {bytes: $large, hold: true}}
  - {start: attachment.upload, on: c1, call: upload, args: {route: "queue://$REALM/a/b", source: s}}
  - await: {link: c1, dir: down, message: attachment.write, form: reply, n: 2}
  - drain_broker: b1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - {do: source.end, of: s, args: {bytes: "ff"}}
  - {join: upload, ok: {attachment: {size: 126001}}}
  - count: {link: c1, dir: up, message: attachment.write, is: 3}
