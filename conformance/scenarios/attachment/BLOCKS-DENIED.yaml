# yaml-language-server: $schema=../schema.json
id: BLOCKS-DENIED
title: CREATE needs write access to its route
proves: [T-01]
refuses: [T-01]
codes: [ATTACHMENT_UNAUTHORIZED]
auth: [token]
auth_reason: it is about tokens
subject: broker
time: real
steps:
  - {mint: mixed, permissions: ["kv://$REALM/**#read", "queue://$REALM/**#write"]}
  - {peer: p, token: $mixed, capabilities: [lifecycle, transfer]}
  - {do: attachment.create, on: p, args: {route: "kv://$REALM/a/k", pipe: false}, err: ATTACHMENT_UNAUTHORIZED}
  - {do: attachment.create, on: p, args: {route: "rpc://$REALM/a", pipe: true}, err: ATTACHMENT_UNAUTHORIZED}
  - {do: attachment.create, on: p, args: {route: "queue://$REALM/a/q", pipe: false}, save: {id: id}}
  - {do: attachment.drop, on: p, args: {id: $id}}
