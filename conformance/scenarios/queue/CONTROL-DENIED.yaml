# yaml-language-server: $schema=../schema.json
id: CONTROL-DENIED
title: policies and purging need every permission, and replacing needs the permission to write
proves: [Q-60, Q-68, H-21]
refuses: [A-37, Q-63, Q-68, H-21]
codes: [QUEUE_UNAUTHORIZED, SCHEDULE_UNAUTHORIZED]
subject: broker
transports: [tcp]
time: virtual
auth: [token]
auth_reason: it is about tokens
vars:
  R: "queue://$REALM/a/q"
  replace: {route: $R, body: b, unique: u, replace: true}
  define: {route: "schedule://$REALM/a/s/o", cron: "@daily", payload: x, queue: $R, unique: u, replace: true}
steps:
  - each:
      in: [read, send, write]
      var: level
      steps:
        - {mint: jwt, permissions: ["$R#$level", "schedule://**#*"]}
        - {peer: $level, token: $jwt}
        - {do: queue.configure, on: $level, args: {route: $R, paused: true}, err: QUEUE_UNAUTHORIZED}
        - {do: queue.purge, on: $level, args: {route: $R}, err: QUEUE_UNAUTHORIZED}
  - {do: queue.info, on: read, args: {route: $R}, ok: {gate: open}}
  - {do: queue.enqueue, on: send, args: {route: $R, body: a, unique: u}, save: {a: message_id}}
  - {do: queue.enqueue, on: send, args: $replace, err: QUEUE_UNAUTHORIZED}
  - {do: queue.enqueue_batch, on: send, args: {route: $R, entries: [{body: b}, {body: b, unique: u, replace: true}]}, err: QUEUE_UNAUTHORIZED}
  - do: commit.apply
    on: send
    args: {wait: 0, parts: [{$variant: send, route: $R, body: b, unique: u, replace: true}]}
    ok: {verdict: {$variant: rejected, code: 4009}}
  - {do: schedule.define, on: send, args: $define, err: SCHEDULE_UNAUTHORIZED}
  - {do: queue.get, on: write, args: {route: $R, message_id: $a}, ok: {record: {state: ready}}}
  - {do: queue.enqueue, on: write, args: $replace}
  - {do: schedule.define, on: write, args: $define}
  - peer: all
  - {do: queue.configure, on: all, args: {route: $R, paused: true}}
  - {do: queue.purge, on: all, args: {route: $R}, ok: {count: 1}}
