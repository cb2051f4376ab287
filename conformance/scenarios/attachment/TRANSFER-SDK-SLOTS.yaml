# yaml-language-server: $schema=../schema.json
id: TRANSFER-SDK-SLOTS
title: a large body never waits behind an attachment, and a wait for a slot fails only if nothing moves
proves: [T-54]
refuses: [T-54]
transports: [tcp]
auth: [anonymous]
auth_reason: "TRANSFER-SDK-SESSION shows that blocks travel with a token too"
subject: client
time: virtual
needs: [transfer, queue, rpc]
vars:
  Q: "queue://$REALM/a/b"
  R: "rpc://$REALM/a"
  large: {$repeat: {text: "01020304050607", times: 18000}} # three blocks, which all differ
  block: {$repeat: {text: "010203", times: 20480}}
  overload: {code: request.overload, outcome: rejected, message: {$contains: sdk_attachments_max}}
steps:
  - {connect: c1, args: {transfers: 1}}
  - connect: c2
  - {do: rpc.serve, on: c2, as: w, args: {selector: $R, attachments: true, concurrency: 2}}
  - {do: source.open, as: s, args: {bytes: "0a"}}
  - {do: attachment.upload, on: c2, args: {route: $Q, source: s}, save: {a: attachment}}
  # Attachments take the only slot of uploads, of downloads and of calls.
  - {do: source.open, as: slow, args: {bytes: $large, hold: true}}
  - {start: attachment.upload, on: c1, call: uploading, args: {route: $Q, source: slow}}
  - await: {link: c1, dir: down, message: attachment.write, form: reply, n: 2}
  - hold_alone: {link: c1, dir: down, message: attachment.read, as: unread}
  - {start: attachment.download, on: c1, call: downloading, args: {attachment: $a}}
  - await: {link: c1, dir: down, message: attachment.read, at: read}
  - {do: source.open, as: endless, args: {bytes: "0a", hold: true}}
  - {start: rpc.call, on: c1, call: calling, args: {route: $R, source: endless}}
  - event: {of: w, ev: rpc.request, where: {request: 1}}
  # Bodies pass all three.
  - {do: queue.send, on: c1, args: {route: $Q, bytes: $large}}
  - {do: queue.receive, on: c1, args: {selector: $Q}, ok: {items: [{bytes: $large}]}}
  - {start: rpc.call, on: c1, call: passing, args: {route: $R, bytes: $large}}
  - event: {of: w, ev: rpc.request, where: {request: 2, bytes: $large}}
  - {do: rpc.finish, of: w, args: {request: 2, bytes: "01"}}
  - {join: passing, ok: {bytes: "01"}}
  # Further attachments wait, until they are cancelled or nothing has moved for the request timeout.
  - {start: attachment.download, on: c1, call: impatient, args: {attachment: $a}}
  - pending: impatient
  - cancel: impatient
  - {join: impatient, cancelled: true}
  - release: unread
  - {join: downloading, ok: {bytes: "0a"}}
  - {do: source.open, as: s1, args: {bytes: "0b"}}
  - {do: source.open, as: s2, args: {bytes: "0b"}}
  - {start: attachment.upload, on: c1, call: stalled, args: {route: $Q, source: s1}}
  - {start: rpc.call, on: c1, call: unsent, args: {route: $R, source: s2}}
  - settle: all
  - advance: {ms: {$sum: [$bound.sdk_request_timeout_ms, -100]}}
  - pending: stalled
  - pending: unsent
  - advance: {ms: 200}
  - {join: stalled, err: $overload}
  - {join: unsent, err: $overload}
  - {do: rpc.finish, of: w, args: {request: 1, bytes: "02"}}
  - {join: calling, ok: {bytes: "02"}}
  # A wait behind an upload that moves may take longer than that.
  - {do: source.open, as: s3, args: {bytes: "0c"}}
  - {start: attachment.upload, on: c1, call: patient, args: {route: $Q, source: s3}}
  - settle: all
  - advance: {s: 6}
  - hold_alone: {link: c1, dir: down, message: attachment.write, nth: 2, as: last}
  - {do: source.end, of: slow, args: {bytes: $block}}
  - settle: all
  - advance: {s: 6}
  - pending: patient
  - release: last
  - {join: uploading, ok: {attachment: {size: 187440}}}
  - {join: patient, ok: {attachment: {size: 1}}}
