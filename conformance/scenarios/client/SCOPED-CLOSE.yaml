# yaml-language-server: $schema=../schema.json
id: SCOPED-CLOSE
title: a close cancels the body of a scoped form, renews until it has returned or the time is up, and only then releases
proves: [L-108]
refuses: [L-108]
codes: [lease.lost]
subject: client
time: virtual
needs: [lease, scoped]
vars:
  R: "lease://$REALM/jobs"
  closed: {code: lease.lost, reason: client_closed}
steps:
  # The body needs more than a TTL to return. A handle without a body is released at once.
  - {connect: c1, args: {owner_id: w1, close_timeout_ms: 60000}}
  - {do: lease.acquire, on: c1, as: bare, args: {route: $R/bare, ttl_ms: 60000}}
  - {start: lease.run, on: c1, as: slow, args: {route: $R/slow, ttl_ms: 6000}, call: slowRun}
  - event: {of: slow, ev: lease.body}
  - {start: client.close, on: c1, call: slowClose}
  - event: {of: slow, ev: lease.lost, where: $closed}
  - await: {link: c1, dir: up, message: lease.release, where: {route: $R/bare}}
  - repeat: {times: 8, steps: [{advance: {s: 1, first: driver}}]}
  - pending: slowClose
  - {broker_holds: b1, is: [{route: $R/slow, owner_id: w1}]}
  - {do: lease.finish, of: slow}
  - {join: slowRun, err: $closed}
  - join: slowClose
  - count: {link: c1, dir: up, message: lease.release, where: {route: $R/slow}, is: 1}
  - {broker_holds: b1, is: []}
  # A body that heeds its cancellation does not delay the close.
  - connect: c2
  - {start: lease.run, on: c2, as: quick, args: {route: $R/quick, ttl_ms: 60000, heed: true}, call: quickRun}
  - event: {of: quick, ev: lease.body}
  - {do: client.close, on: c2}
  - {join: quickRun, err: $closed}
  - count: {link: c2, dir: up, message: lease.release, is: 1}
  # A body that does not return loses its lease within the close timeout.
  - connect: c3
  - {start: lease.run, on: c3, as: stuck, args: {route: $R/stuck, ttl_ms: 60000}, call: stuckRun}
  - event: {of: stuck, ev: lease.body}
  - {start: client.close, on: c3, call: stuckClose}
  - event: {of: stuck, ev: lease.lost, where: $closed}
  - count: {link: c3, dir: up, message: lease.release, is: 0}
  - advance: {ms: $bound.sdk_close_timeout_ms, first: driver}
  - join: stuckClose
  - count: {link: c3, dir: up, message: lease.release, is: 1}
  - {broker_holds: b1, is: []}
  - {do: lease.finish, of: stuck}
  - {join: stuckRun, err: $closed}
