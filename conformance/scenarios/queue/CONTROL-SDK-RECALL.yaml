# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-RECALL
title: a cancelled job's handler is cancelled at once, and one that is prefetched or on its way never starts
proves: [Q-79]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue, methods]
small_bodies: "it tests how a job ends, whatever the body"
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: a}}, save: {a: values}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: b}}, save: {b: values}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: c}}, save: {c: values}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, concurrency: 1, prefetch: 2}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  # No time passes, so no KEEP is sent.
  - {do: method.call, on: c1, args: {method: queue.cancel, values: {route: $R, message_id: $b, force: "true"}}}
  - await: {link: c1, dir: down, message: queue.settle, form: reply, where: {stale: [$b]}}
  - {do: method.call, on: c1, args: {method: queue.cancel, values: {route: $R, message_id: $a, force: "true"}}}
  - event: {of: k1, ev: queue.cancelled, where: {message: $a}}
  - event: {of: k1, ev: queue.message, where: {message: $c}}
  - {do: queue.finish, of: k1, args: {message: $c}}
  - {do: queue.drain, of: k1}
  - events: {of: k1, ev: queue.message, is: 2}
  - count: {link: c1, dir: up, message: queue.keep, is: 0}
  # The push overtakes the delivery.
  - {do: queue.consume, on: c1, as: k2, args: {selector: "${R}2", concurrency: 1}}
  - await: {link: c1, dir: up, message: queue.take, where: {selector: "${R}2", wait: 30}}
  - hold_alone: {link: c1, dir: down, message: queue.take, as: delivering}
  - mark: sending
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: queue.enqueue, on: p, args: {route: "${R}2", body: d}, save: {d: message_id}}
  - await: {link: c1, dir: down, message: queue.take, at: read, since: sending, save: {token: deliveries.0.token}}
  - {inject: c1, dir: down, message: queue.recall, value: {message_ids: [$d]}}
  - await: {link: c1, dir: down, message: queue.recall, since: sending}
  - release: delivering
  - await: {link: c1, dir: up, message: queue.settle, since: sending, where: {settlements: [{token: $token, outcome: release}]}}
  - event: {of: k2, ev: queue.message, where: {message: $d}} # the broker has not cancelled it, and delivers it again
  - {do: queue.finish, of: k2, args: {message: $d}}
  - {do: queue.drain, of: k2}
  - events: {of: k2, ev: queue.message, is: 1}
