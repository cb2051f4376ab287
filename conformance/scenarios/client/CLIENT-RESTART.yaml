# yaml-language-server: $schema=../schema.json
id: CLIENT-RESTART
title: after a restart of the broker on the same address the client works on, and knows that it is another one
proves: [L-03, W-35, L-75]
codes: [lease.lost, sub.lost]
subject: client
time: virtual
needs: [lease, sub]
vars: {R: "lease://$REALM/jobs"}
steps:
  - connect: c1
    args: {owner_id: w1}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 1}}
  - do: client.status
    on: c1
    save: {before: .}
  - do: lease.acquire
    on: c1
    as: l1
    args: {route: $R/a, ttl_ms: 30000}
  - do: sub.open
    on: c1
    as: s1
    args: {selector: "$R/*"}
  - restart_broker: b1
  - advance: {s: 31, only: broker} # it grants nothing while an earlier holder may trust its lease
  - event: {of: l1, ev: lease.lost, where: {reason: disconnected}}
  - event: {of: s1, ev: sub.ended, where: {code: sub.lost, reason: disconnected}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting, reason: conn.lost}}
  - settle: all
  - repeat: {times: 4, steps: [{advance: {ms: 500}}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - do: client.status
    on: c1
    ok: {state: ready, sessions: 2, lifetime: {$not: $before.lifetime}}
    when: {labels: on}
  - do: lease.query
    on: c1
    args: {route: $R/a}
    ok: {held: false}
  - do: lease.acquire
    on: c1
    as: l2
    args: {route: $R/a, ttl_ms: 30000}
  - settle: all
  # Nothing is restored silently.
  - count: {link: c1, dir: up, message: lease.subscribe, is: 1}
  - count: {link: c1, dir: up, message: lease.acquire, is: 2}
