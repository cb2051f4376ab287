# yaml-language-server: $schema=../schema.json
id: STATES-SDK-DEAD
title: a program sees why its jobs wait, and retries and drops the dead letter that holds their group
subject: client
transports: [tcp]
time: virtual
auth: [anonymous]
auth_reason: "STATES-DEAD sends the same requests with a JWT"
proves: [Q-185, Q-186]
refuses: [Q-186]
needs: [queue, methods]
small_bodies: "it tests states, whatever the body"
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {do: method.call, on: c1, args: {method: queue.configure, values: {route: $R, hold_on_dead: "true"}}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: pay, group: g, unique: u}}, save: {pay: values}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: ship, group: g}}, save: {ship: values}}
  - {do: method.call, on: c1, args: {method: queue.retry_dead, values: {route: $R, message_id: $pay}}, err: {code: queue.message_not_dead}}
  - {do: method.call, on: c1, args: {method: queue.drop_dead, values: {route: $R, message_id: $pay}}, err: {code: queue.message_not_dead}}
  - {do: method.call, on: c1, args: {method: queue.dead_letter, values: {route: $R, message_id: $pay}}}
  - do: method.call
    on: c1
    args: {method: queue.get, values: {route: $R, message_id: $ship}}
    ok: {values: {state: blocked, waits: [{cause: dead_letter, held_by: $pay, not_before: {$absent: true}}]}}
  # An unfinished job has the dead letter's unique key.
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: later, unique: u, delay: "600000"}}, save: {later: values}}
  - do: method.call
    on: c1
    args: {method: queue.get, values: {route: $R, message_id: $later}}
    ok: {values: {state: delayed, waits: [{cause: delay, held_by: {$absent: true}, not_before: "1893456600000"}]}}
  - {do: method.call, on: c1, args: {method: queue.retry_dead, values: {route: $R, message_id: $pay}}, err: {code: queue.retry_blocked}}
  - {do: method.call, on: c1, args: {method: queue.cancel, values: {route: $R, message_id: $later}}}
  - {do: method.call, on: c1, args: {method: queue.get, values: {route: $R, message_id: $pay}}, ok: {values: {state: dead, waits: [], superseded: "false"}}}
  - {do: method.call, on: c1, args: {method: queue.retry_dead, values: {route: $R, message_id: $pay}}}
  - {do: method.call, on: c1, args: {method: queue.get, values: {route: $R, message_id: $ship}}, ok: {values: {waits: [{cause: group, held_by: $pay}]}}}
  - {do: method.call, on: c1, args: {method: queue.dead_letter, values: {route: $R, message_id: $pay}}}
  - {do: method.call, on: c1, args: {method: queue.drop_dead, values: {route: $R, message_id: $pay}}}
  - {do: method.call, on: c1, args: {method: queue.get, values: {route: $R, message_id: $ship}}, ok: {values: {state: ready, waits: []}}}
  - {do: method.call, on: c1, args: {method: queue.retry_dead, values: {route: $R, message_id: $pay}}, err: {code: queue.message_not_found}}
