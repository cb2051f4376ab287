# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-LEAVING-RENEWALS
title: a client leaves at GOAWAY without waiting for a RENEW or KEEP that a timer has sent
proves: [W-67]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {do: lease.acquire, on: c1, as: l1, args: {route: "lease://$REALM/work/a", ttl_ms: 6000}}
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0a"}, save: {a: message}}
  - hold_alone: {link: c1, dir: down, message: lease.renew, times: 0, as: renewed}
  - hold_alone: {link: c1, dir: down, message: queue.keep, times: 0, as: kept}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - settle: all
  - advance: {s: 3}
  - await: {link: c1, dir: down, message: lease.renew, at: read}
  - await: {link: c1, dir: down, message: queue.keep, at: read}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - await: {link: c1, dir: down, message: queue.settle}
  - settle: all
  # No time passes until the client has left.
  - {inject: c1, dir: down, message: session.goaway, value: {grace_ms: 10000, code: 9202, reason: replaced}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
