# yaml-language-server: $schema=../schema.json
id: W-66-NO-HEARTBEAT
title: with heartbeat_ms 0 the hello says so and no silence ends a session
proves: [W-66]
subject: broker
time: virtual
broker: {settings: {recheck_access: false, limits: {heartbeat_ms: 0}}} # so that the session outlasts its JWT
steps:
  - peer: silent
    save: {hello: .}
  - check: {value: $hello, is: {lifecycle: {heartbeat_ms: 0}}}
  - do: lease.query
    on: silent
    args: {route: "lease://$REALM/q/a"}
  - advance: {s: 86400}
  - do: lease.query
    on: silent
    args: {route: "lease://$REALM/q/a"}
