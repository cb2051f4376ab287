# yaml-language-server: $schema=../schema.json
id: SCHEDULE-SDK-SUBSCRIBE
title: occurrences come with their payload and due time, and behind a gap after a restart
proves: [H-19, H-20]
subject: client
time: virtual
needs: [schedule]
broker: {settings: {limits: {session_idle_ms: 600000}}}
vars: {R: "schedule://$REALM/a/b"}
steps:
  - connect: c1
  - {do: schedule.create, on: c1, args: {route: $R/run, cron: "* * * * *", bytes: "0a"}}
  - {do: schedule.subscribe, on: c1, as: s1, args: {selector: "schedule://$REALM/**"}}
  - advance: {s: 60, only: broker}
  - {do: sub.read, of: s1, ok: {items: [{route: $R/run, bytes: "0a", due_ms: 1893456060000}]}}
  - restart_broker: b1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - advance: {s: 60, only: broker}
  - {do: sub.read, of: s1, args: {n: 2}, ok: {items: [{gap: {reason: disconnected}}, {route: $R/run, bytes: "0a"}]}}
  - {do: sub.close, of: s1}
  - await: {link: c1, dir: down, message: schedule.unsubscribe}
