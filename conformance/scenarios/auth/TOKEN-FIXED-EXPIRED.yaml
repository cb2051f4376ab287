# yaml-language-server: $schema=../schema.json
id: TOKEN-FIXED-EXPIRED
title: a client whose fixed JWT has expired closes for good, and nothing that waits on it hangs
proves: [A-05]
refuses: [A-05]
codes: [auth.rejected]
subject: client
time: virtual
needs: [token, lease, notice, queue]
auth: [token]
auth_reason: it is about tokens
vars:
  R: "lease://$REALM/jobs/a"
  closed: {code: conn.closed, message: {$contains: expired}}
steps:
  - {mint: short, expires_in_ms: 2000}
  - {connect: c1, args: {owner_id: w1, token: $short}}
  - {do: lease.acquire, on: c1, as: l1, args: {route: $R, ttl_ms: 60000}}
  - {do: notice.subscribe, on: c1, as: s1, args: {selector: "notice://$REALM/**"}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: "queue://$REALM/jobs/a"}}
  - {start: queue.wait, of: k1, call: worker}
  - {start: sub.read, of: s1, call: reader}
  - settle: all
  - repeat: {times: 7, steps: [{advance: {s: 1, only: broker}}, {settle: all}]}
  - event: {of: l1, ev: lease.lost}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - {start: lease.query, on: c1, args: {route: $R}, call: asking}
  - pending: asking
  - pending: worker
  - repeat: {times: 4, steps: [{advance: {ms: 250, only: driver}}, {settle: all}]}
  - event: {of: c1, ev: client.state, where: {state: closed, reason: auth.rejected}}
  - {join: worker, err: {code: auth.rejected, class: AuthError, message: {$not: {$contains: $short}}}}
  - {join: asking, err: $closed}
  - {join: reader, err: {code: {$oneof: [auth.rejected, sub.lost]}}}
  - {do: lease.query, on: c1, args: {route: $R}, err: $closed}
  - advance: {s: 120, only: driver}
  - count: {link: c1, dir: up, message: session.connect, at: read, is: 2}
  - {do: client.close, on: c1}
  - {do: client.status, on: c1, ok: {state: closed, reason: auth.rejected}}
