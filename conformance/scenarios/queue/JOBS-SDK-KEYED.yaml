# yaml-language-server: $schema=../schema.json
id: JOBS-SDK-KEYED
title: a send with a key is resent after a lost session, for a limited time
proves: [Q-30]
refuses: [Q-30]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue, methods, workers]
budget_ms: 60000
vars: {R: "queue://$REALM/a/b"}
steps:
  - {connect: c1, args: {request_timeout_ms: 60000}}
  - {peer: p, negotiate: false}
  - drop: {link: c1, dir: down, message: queue.enqueue, times: 2}
  - drop: {link: c1, dir: down, message: queue.enqueue_batch}
  - {start: method.call, on: c1, call: one, args: {method: queue.send, values: {route: $R, body: a, key: k1}}}
  - {start: method.call, on: c1, call: many, args: {method: queue.send_many, values: {route: $R, entries: [{body: b}], key: k2}}}
  - {start: method.call, on: c1, call: plain, args: {method: queue.send, values: {route: $R, body: c}}}
  - await: {link: c1, dir: down, message: queue.enqueue, at: read, n: 2}
  - await: {link: c1, dir: down, message: queue.enqueue_batch, at: read}
  - reset: c1
  - {join: plain, err: {code: conn.lost, outcome: unknown}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - advance: {s: 1}
  - {join: one, save: {a: values}}
  - {join: many, ok: {values: {duplicate: "true"}}}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: {$set: [{id: $a, body: a}, {body: b}, {body: c}]}}, when: {bodies: small}} # PEEK omits a large body
  - {do: queue.receive, on: c1, args: {selector: $R, count: 9}, ok: {items: {$set: [{message: $a, bytes: "61"}, {bytes: "62"}, {bytes: "63"}]}}, when: {bodies: large}}
  # A rejected resend says nothing about the first try.
  - drop: {link: c1, dir: down, message: queue.enqueue}
  - {start: method.call, on: c1, call: denied, args: {method: queue.send, values: {route: $R, body: d, key: k3}}}
  - await: {link: c1, dir: down, message: queue.enqueue, at: read, n: 4}
  - answer: {link: c1, dir: up, message: queue.enqueue, form: refusal, value: {code: QUEUE_UNAUTHORIZED, message: denied}}
  - reset: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting, sessions: 2}}
  - advance: {s: 1}
  - {join: denied, err: {code: queue.unauthorized, outcome: unknown}}
  # After 10 s it is not resent, whatever the request timeout.
  - drop: {link: c1, dir: up, message: queue.enqueue}
  - {start: method.call, on: c1, call: late, args: {method: queue.send, values: {route: $R, body: e, key: k4}}}
  - await: {link: c1, dir: up, message: queue.enqueue, at: read, where: {key: k4}}
  - {shut: c1, as: dark}
  - reset: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting, sessions: 3}}
  - advance: {ms: 10050}
  - lift: dark
  - advance: {s: 6}
  - {join: late, err: {outcome: unknown}}
  - count: {link: c1, dir: up, message: queue.enqueue, at: read, where: {key: k4}, is: 1}
