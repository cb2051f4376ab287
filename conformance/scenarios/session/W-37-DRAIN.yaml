# yaml-language-server: $schema=../schema.json
id: W-37-DRAIN
title: a drain stops listening, tells negotiated sessions, closes idle ones that have not negotiated, lets the others work and closes all when the grace ends
proves: [W-37, W-67, C-26, W-62]
refuses: [W-37]
codes: [GOAWAY_SHUTDOWN]
subject: broker
time: real
labels: [on, off]
vars: {R: "lease://$REALM/q/a"}
steps:
  - peer: p1
  - peer: late
    negotiate: false
  - do: lease.query # its answer comes behind the CLIENT_HELLO, so that the session is negotiated when the drain begins
    on: p1
    args: {route: $R}
    ok: {held: false}
  # an open transaction keeps a session that has not negotiated
  - {do: kv.begin, on: p1, args: {route: "kv://$REALM/q/a", mode: read_only}}
  - {do: kv.begin, on: late, args: {route: "kv://$REALM/q/a", mode: read_only}}
  - peer: idle
    negotiate: false
  - {do: lease.query, on: idle, args: {route: $R}}
  - drain_broker: b1
  - closed: idle
    reason: going_away
  - eventually: {steps: [{peer: refused, fails: dial}]}
  # what is negotiated now gets the rest of the grace
  - send: late
    message: session.client_hello
    value: {capabilities: 65536, sdk_name: late, sdk_version: "1", spec_fingerprint: 0}
  - do: lease.acquire
    on: late
    args: {route: $R, owner_id: o, ttl: 30}
    ok: {kind: acquired}
  - do: lease.query
    on: p1
    args: {route: $R}
    ok: {held: true}
  - drain_broker: b1
  - closed: p1
    reason: going_away
  - closed: late
    reason: going_away
always:
  - count: {peer: late, dir: down, message: session.goaway, label: 0, where: {code: GOAWAY_SHUTDOWN, grace_ms: {$max: $bound.drain_grace_ms}}, is: 1}
  - count: {peer: p1, dir: down, message: session.goaway, label: 0, where: {code: GOAWAY_SHUTDOWN, grace_ms: $bound.drain_grace_ms}, is: 1}
    when: {labels: "on"}
  - count: {peer: p1, dir: down, message: session.goaway, is: 0}
    when: {labels: "off"}
