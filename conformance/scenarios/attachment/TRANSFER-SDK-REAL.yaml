# yaml-language-server: $schema=../schema.json
id: TRANSFER-SDK-REAL
title: an attachment of several blocks goes up and comes back over WebSocket, as a browser sends it
proves: [T-41, T-42]
transports: [ws]
auth: [anonymous]
auth_reason: "TRANSFER-SDK-SESSION shows that blocks travel with a token too"
subject: client
time: real
needs: [transfer]
budget_ms: 30000
vars:
  large: {$repeat: {text: "01020304050607", times: 18000}} # three blocks, which all differ
steps:
  - connect: c1
  - {do: source.open, as: s, args: {bytes: $large}}
  - {do: attachment.upload, on: c1, args: {route: "queue://$REALM/a/b", source: s}, save: {a: attachment}}
  - {do: attachment.download, on: c1, args: {attachment: $a}, ok: {bytes: $large}}
