# yaml-language-server: $schema=../schema.json
id: TRANSFER-SDK-TICKET
title: the second session presents a ticket, so blocks move after the JWT has expired and after a lost session
proves: [T-53]
refuses: [T-53]
auth: [token]
auth_reason: it is about tokens
subject: client
time: virtual
needs: [transfer, queue, tokens]
broker: {settings: {recheck_access: false}} # so that the session outlives its JWT
vars:
  Q: "queue://$REALM/a/b"
  large: {$repeat: {text: "01020304050607", times: 18000}} # three blocks, which all differ
steps:
  - {mint: brief, expires_in_ms: 2000}
  - mint: lasting
  - {connect: c1, args: {tokens: [$brief, $lasting]}}
  - advance: {s: 3}
  - {do: queue.send, on: c1, args: {route: $Q, bytes: $large}}
  - {do: queue.receive, on: c1, args: {selector: $Q}, ok: {items: [{bytes: $large}]}}
  - count: {link: c1, dir: up, message: session.connect, where: {token: $lasting}, is: 0}
  - count: {link: c1, dir: up, message: attachment.ticket, is: 1}
  # An upload resumes with the ticket of the next main session.
  - {do: source.open, as: s, args: {bytes: $large}}
  - mark: resuming
  - drop: {link: c1, dir: down, message: attachment.write, times: 2}
  - {start: attachment.upload, on: c1, call: upload, args: {route: $Q, source: s}}
  - await: {link: c1, dir: down, message: attachment.write, at: read, n: 2, since: resuming}
  - settle: all
  - cut: c1
  - settle: all
  - repeat: {times: 12, steps: [{advance: {ms: 250}}, {settle: all}]}
  - {join: upload, ok: {attachment: {size: 126000}}, save: {a: attachment}}
  - count: {link: c1, dir: up, message: attachment.create, since: resuming, is: 1}
  - count: {link: c1, dir: up, message: session.connect, where: {token: $lasting}, is: 1}
  # A rejected ticket is a lost session, and not the fault of the program's JWT.
  - {connect: c2, args: {token: $lasting}}
  - edit: {link: c2, dir: down, message: attachment.ticket, form: reply, set: {ticket: "fitz-ticket:ended"}}
  - {start: attachment.download, on: c2, call: download, args: {attachment: $a}}
  - settle: all
  - repeat: {times: 4, steps: [{advance: {ms: 250}}, {settle: all}]}
  - {join: download, ok: {bytes: $large}}
  - count: {link: c2, dir: up, message: attachment.ticket, is: 2}
