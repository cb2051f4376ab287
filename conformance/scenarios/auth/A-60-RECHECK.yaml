# yaml-language-server: $schema=../schema.json
id: A-60-RECHECK
title: a session ends with its JWT, after a grace if it could have sent a new one
proves: [A-60, A-61]
refuses: [A-60]
subject: broker
time: virtual
auth: [token]
auth_reason: it is about tokens
labels: [on]
vars: {R: "lease://$REALM/q/a"}
steps:
  - {mint: short, expires_in_ms: 8000}
  - {peer: released, token: $short}
  - {peer: silent, token: $short, capabilities: [lifecycle, token_refresh]}
  - {peer: lasting}
  - advance: {s: 3}
  - count: {peer: silent, dir: down, message: session.token_needed, is: 0}
  - advance: {s: 1}
  - {expect: silent, message: session.token_needed, where: {reason: ""}}
  - advance: {s: 3}
  - {do: lease.query, on: released, args: {route: $R}}
  - count: {peer: released, dir: down, message: session.token_needed, is: 0}
  - advance: {s: 1}
  - {closed: released, reason: access_withdrawn}
  - advance: {s: 2}
  - {do: lease.query, on: silent, args: {route: $R}}
  - advance: {s: 1}
  - {closed: silent, reason: access_withdrawn}
  - {do: lease.query, on: lasting, args: {route: $R}}
