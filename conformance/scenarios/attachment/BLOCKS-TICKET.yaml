# yaml-language-server: $schema=../schema.json
id: BLOCKS-TICKET
title: a ticket lets a session move blocks with the permissions of another, for as long as that one is open
proves: [T-50, T-51, T-52]
refuses: [T-50, T-51, T-52]
codes: [ATTACHMENT_UNAUTHORIZED]
auth: [token]
auth_reason: it is about tokens
subject: broker
time: real
vars:
  Q: "queue://$REALM/a/q"
steps:
  - {mint: narrow, permissions: ["queue://$REALM/**#write"]}
  - {peer: main, token: $narrow, capabilities: [lifecycle, transfer, tickets]}
  - {do: attachment.ticket, on: main, ok: {ticket: {$re: "^fitz-ticket:.{26}$$"}}, save: {ticket: ticket}}
  - {do: attachment.ticket, on: main, ok: {ticket: $ticket}}
  - {peer: second, token: $ticket, capabilities: [lifecycle, transfer]}
  - {do: attachment.create, on: second, args: {route: "kv://$REALM/a/k", pipe: false}, err: ATTACHMENT_UNAUTHORIZED}
  - {do: attachment.create, on: second, args: {route: $Q, pipe: false}, save: {id: id}}
  - {do: attachment.drop, on: second, args: {id: $id}}
  - {peer: greedy, token: $ticket, capabilities: [lifecycle, transfer, tickets]}
  - {send: greedy, message: attachment.ticket, form: request, value: {}}
  - {closed: greedy, reason: unsupported_message_type}
  - disconnect: main
  - {closed: second, reason: ticket_ended}
  - {peer: late, token: $ticket, at_once: true, handshake: false}
  - {expect: late, message: session.goaway, where: {code: TOKEN_NOT_ACCEPTED}}
