# yaml-language-server: $schema=../schema.json
id: HANDLE-WAIT-AWAY
title: an acquire in line waits on while the broker is away for longer than a request may take
proves: [L-101]
subject: client
time: virtual
auth: [anonymous]
auth_reason: it is long, and what it shows is the same with a token
needs: [lease]
vars: {R: "lease://$REALM/jobs/a"}
steps:
  - connect: c1
    args: {owner_id: w1}
  - peer: p2
  - do: lease.acquire
    on: p2
    args: {route: $R, owner_id: w2, ttl: 3600}
  - start: lease.acquire
    on: c1
    as: l1
    args: {route: $R, ttl_ms: 10000, wait_ms: 60000}
    call: waiting
  - await: {link: c1, dir: down, message: lease.acquire, where: {kind: queued}}
  - stop_broker: b1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - start: lease.query
    on: c1
    args: {route: $R}
    call: asking
  - settle: driver
  - repeat: {times: 8, steps: [{advance: {s: 5, only: driver}}]}
  # What waits for no line has the request timeout.
  - join: asking
    err: {code: request.timeout, outcome: rejected}
  - pending: waiting
  - start_broker: b1
  - advance: {s: 31, only: broker} # it grants nothing while the earlier holder may trust its lease
  - advance: {s: 5, only: driver}
  - join: waiting
  - do: lease.status
    of: l1
    ok: {state: held}
