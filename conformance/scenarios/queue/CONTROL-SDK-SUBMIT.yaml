# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-SUBMIT
title: submit and submit_many report duplicates, and otherwise send as send and send_many do
proves: [Q-30, Q-68, T-44]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue, methods, transfer, workers]
small_bodies: "it tests a size limit"
vars: {R: "queue://$REALM/a/b"}
steps:
  - {connect: c1, args: {request_timeout_ms: 60000, headers: {trace: t1}}}
  - set: {large: {$repeat: {text: y, times: 70000}}, entry: {body: {$repeat: {text: x, times: 30000}}}}
  - set: {one: {method: queue.submit, values: {route: $R, body: $large, unique: u}}}
  - {do: method.call, on: c1, args: $one, ok: {values: {duplicate: "false"}}, save: {a: values.message_id}}
  - {do: method.call, on: c1, args: $one, ok: {values: {message_id: $a, duplicate: "true"}}}
  - do: method.call
    on: c1
    args: {method: queue.submit_many, values: {route: $R, entries: [$entry, $entry, {body: $large, unique: u}, $entry]}}
    ok: {values: {duplicate: "false", duplicates: [{entry: "2", message_id: $a}]}}
  - count: {link: c1, dir: up, message: queue.enqueue_batch, where: {upload: {$any: true}}, is: 1}
  - do: queue.receive
    on: c1
    args: {selector: $R}
    ok: {items: [{message: $a, bytes: {$repeat: {text: "79", times: 70000}}, headers: {trace: t1}}]}
  - {do: queue.receive, on: c1, args: {selector: $R}, ok: {items: [{bytes: {$len: 60000}, headers: {trace: t1}}]}}
  # With a key they are resent after a lost session.
  - mark: losing
  - drop: {link: c1, dir: down, message: queue.enqueue}
  - drop: {link: c1, dir: down, message: queue.enqueue_batch}
  - {start: method.call, on: c1, call: one, args: {method: queue.submit, values: {route: $R, body: a, key: k1}}}
  - {start: method.call, on: c1, call: many, args: {method: queue.submit_many, values: {route: $R, entries: [{body: b, unique: u}], key: k2}}}
  - await: {link: c1, dir: down, message: queue.enqueue, at: read, since: losing}
  - await: {link: c1, dir: down, message: queue.enqueue_batch, at: read, since: losing}
  - reset: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - advance: {s: 1}
  - {join: one, ok: {values: {duplicate: "true"}}}
  - {join: many, ok: {values: {duplicate: "true", duplicates: [{entry: "0", message_id: $a}]}}}
