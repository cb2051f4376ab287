# yaml-language-server: $schema=../schema.json
id: WIRE-GOAWAY-DRAIN
title: an idle client leaves without delay, and codes and bytes of later versions are accepted
proves: [W-67, E-04]
codes: [GOAWAY_DRAIN, lease.lost]
subject: client
time: virtual
needs: [lease]
transports: [tcp]
vars: {R: "lease://$REALM/jobs"}
steps:
  - fake: f1
    script:
      rules:
        - {on: {message: lease.acquire}, do: [{reply: {message: lease.acquire, value: {kind: 0, fencing_token: 5}}}]}
        - {on: {message: lease.release}, do: [{reply: {message: lease.release, value: {}}}]}
  - link: c1
    to: f1
  - connect: c1
  - do: lease.acquire
    on: c1
    as: l1
    args: {route: $R/a, ttl_ms: 3600000}
  - act: f1
    actions: [{send: {message: session.goaway, value: {grace_ms: 10000, code: GOAWAY_DRAIN, reason: replaced}, append: "0102", fit: true}}]
  - event: {of: c1, ev: client.state, where: {state: draining}}
  - event: {of: l1, ev: lease.lost, where: {reason: disconnected}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250, only: driver}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  # A code of a later version.
  - act: f1
    actions: [{send: {message: session.goaway, value: {grace_ms: 0, code: 9250, reason: later}}}]
  - event: {of: c1, ev: client.state, where: {state: draining}}
  - settle: all
  - repeat: {times: 6, steps: [{advance: {ms: 500, only: driver}}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 3}}
