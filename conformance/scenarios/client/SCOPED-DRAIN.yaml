# yaml-language-server: $schema=../schema.json
id: SCOPED-DRAIN
title: a drain cancels the body of a scoped form after the handlers, and keeps the lease and the client for its last write
proves: [L-108]
refuses: [L-108]
codes: [lease.lost, conn.closed]
subject: client
time: virtual
needs: [lease, scoped, queue]
vars:
  R: "lease://$REALM/jobs"
  Q: "queue://$REALM/a/b"
  closed: {code: lease.lost, reason: client_closed}
steps:
  - {connect: c1, args: {owner_id: w1, close_timeout_ms: 60000}}
  - {start: lease.run, on: c1, as: leader, args: {route: $R/leader, ttl_ms: 6000}, call: leading}
  - event: {of: leader, ev: lease.body}
  - {do: queue.send, on: c1, args: {route: $Q}, save: {a: message}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $Q}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - {start: client.drain, on: c1, call: draining}
  # A handler may be what holds the lease.
  - {do: lease.status, of: leader, ok: {state: held}}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - event: {of: leader, ev: lease.lost, where: $closed}
  - repeat: {times: 8, steps: [{advance: {s: 1, first: driver}}]}
  - pending: draining
  - {broker_holds: b1, is: [{route: $R/leader, owner_id: w1}]}
  - {do: queue.send, on: c1, args: {route: $Q}}
  - {do: lease.run, on: c1, as: late, args: {route: $R/late, ttl_ms: 6000, heed: true}, err: conn.closed}
  - {do: lease.finish, of: leader}
  - {join: leading, err: $closed}
  - join: draining
  - count: {link: c1, dir: up, message: lease.release, where: {route: $R/leader}, is: 1}
  - {broker_holds: b1, is: []}
  # A drain without a time limit gives a body that does not return four times the close timeout.
  - connect: c2
  - {start: lease.run, on: c2, as: stuck, args: {route: $R/stuck, ttl_ms: 120000}, call: stuckRun}
  - event: {of: stuck, ev: lease.body}
  - {start: client.drain, on: c2, call: stuckDrain}
  - event: {of: stuck, ev: lease.lost, where: $closed}
  - repeat: {times: 19, steps: [{advance: {s: 1, first: driver}}]}
  - count: {link: c2, dir: up, message: lease.release, is: 0}
  - advance: {s: 1, first: driver}
  - join: stuckDrain
  - count: {link: c2, dir: up, message: lease.release, is: 1}
  - {do: lease.finish, of: stuck}
  - {join: stuckRun, err: $closed}
