# yaml-language-server: $schema=../schema.json
id: W-30-TRICKLE
title: a transport message that is not complete session_read_timeout_ms after its first byte ends the session
refuses: [W-30]
subject: broker
time: virtual
exclusive: true # it counts every timer of the broker
labels: [on, off]
broker: {settings: {recheck_access: false}} # which has a timer of its own
vars: {most: {$sum: [$bound.session_read_timeout_ms, -2]}}
steps:
  - peer: p1
    negotiate: false
  - do: lease.query
    on: p1
    args: {route: "lease://$REALM/q/a"}
  # the time of the first record is over, so that the only timer left is the one of the message
  - advance: {ms: $bound.connect_wait_ms}
  - broker_stats: b1
    is: {timers: 0}
  - mark: m
  - send: p1
    hex: "00"
    raw: true
    when: {transport: tcp}
  - send: p1
    hex: "82"
    raw: true
    when: {transport: ws}
  - eventually: {steps: [{broker_stats: b1, is: {timers: 1}}]}
  - advance: {ms: $most}
  # a further byte is no reason to wait longer
  - send: p1
    hex: "00"
    raw: true
    when: {transport: tcp}
  - send: p1
    hex: "83"
    raw: true
    when: {transport: ws}
  - advance: {ms: 1}
  - broker_stats: b1
    is: {sessions: 1}
  - advance: {ms: 1}
  - broker_stats: b1
    is: {sessions: 0}
  - closed: p1
    reason: idle
  - count: {peer: p1, dir: down, since: m, is: 0}
