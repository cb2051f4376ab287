# yaml-language-server: $schema=../schema.json
id: HISTORY-SDK-KEPT
title: a program finds a finished job by its key, reads its body and steps, and runs it again
subject: client
transports: [tcp]
time: virtual
auth: [anonymous]
auth_reason: "HISTORY-KEPT sends the same requests with a JWT"
proves: [Q-208, Q-209, Q-211]
refuses: [Q-208, Q-211]
needs: [queue, methods]
small_bodies: "it tests histories, whatever the body"
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: plain, keep_finished: "60000"}}, save: {plain: values}}
  - {do: method.call, on: c1, args: {method: queue.cancel, values: {route: $R, message_id: $plain}}}
  - {do: method.call, on: c1, args: {method: queue.rerun, values: {route: $R, message_id: $plain}}, err: {code: queue.no_history}}
  - {do: method.call, on: c1, args: {method: queue.configure, values: {route: $R, keep_history: "true"}}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: order, unique: o17}}, save: {a: values}}
  - {do: method.call, on: c1, args: {method: queue.set_step, values: {route: $R, message_id: $a, name: approval, value: grace}}}
  - {do: method.call, on: c1, args: {method: queue.rerun, values: {route: $R, message_id: $a}}, err: {code: queue.message_not_finished}}
  - {do: method.call, on: c1, args: {method: queue.cancel, values: {route: $R, message_id: $a}}}
  - {do: method.call, on: c1, args: {method: queue.read_body, values: {route: $R, message_id: $a}}, err: {code: queue.message_not_found}}
  - {do: method.call, on: c1, args: {method: queue.read_body, values: {route: $R, message_id: $a, finished: "true"}}, ok: {values: order}}
  - do: method.call
    on: c1
    args: {method: queue.get_unique, values: {route: $R, unique: o17, finished: "true"}}
    ok: {values: {id: $a, state: cancelled, history_kept: "true", history_dropped: "false"}}
  - do: method.call
    on: c1
    args: {method: queue.steps, values: {route: $R, message_id: $a, finished: "true"}}
    ok: {values: [{name: approval, value: grace, created_at: "1893456000000", done_at: {$absent: true}}]}
  - {do: method.call, on: c1, args: {method: queue.rerun, values: {route: $R, message_id: $a, key: ticket}}, ok: {values: {duplicate: "false"}}, save: {b: values.message_id}}
  - {do: method.call, on: c1, args: {method: queue.rerun, values: {route: $R, message_id: $a, key: ticket}}, ok: {values: {message_id: $b, duplicate: "true"}}}
  - {do: method.call, on: c1, args: {method: queue.read_body, values: {route: $R, message_id: $b}}, ok: {values: order}}
