# yaml-language-server: $schema=../schema.json
id: TOKEN-FIXED-WAITING
title: a client that waits for the broker stops when its fixed JWT has expired, and keeps trying after any other rejection
proves: [A-05]
refuses: [A-05]
codes: [auth.rejected]
subject: client
time: virtual
needs: [token]
auth: [token]
auth_reason: it is about tokens
steps:
  - {mint: old, expires_in_ms: 0}
  - link: c1
  - {connect: c1, args: {token: $old, wait_for_broker: true}, err: {code: auth.rejected, text: token expired}}
  - count: {link: c1, dir: up, message: session.connect, at: read, is: 1}
  # The first attempt finds no broker.
  - link: c2
  - {shut: c2, as: dark}
  - {connect: c2, args: {token: $old, wait_for_broker: true}, call: late}
  - settle: all
  - pending: late
  - lift: dark
  - repeat: {times: 4, steps: [{advance: {ms: 250, only: driver}}, {settle: all}]}
  - {join: late, err: {code: auth.rejected, text: token expired}}
  - count: {link: c2, dir: up, message: session.connect, at: read, is: 1}
  # A JWT that is not valid yet becomes valid.
  - set: {soon: {$sum: [$bound.token_nbf_leeway_ms, 2000]}}
  - {mint: early, valid_in_ms: $soon}
  - link: c3
  - {connect: c3, args: {token: $early, wait_for_broker: true}, call: waiting}
  - await: {link: c3, dir: up, message: session.connect}
  - settle: all
  - pending: waiting
  - repeat: {times: 8, steps: [{advance: {s: 1}}, {settle: all}]}
  - {join: waiting, ok: {state: ready}}
