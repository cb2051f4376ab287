# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-OUTAGE
title: a wait lasts until its deadline, through any number of lost sessions and a long outage
proves: [Q-72]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue, methods]
small_bodies: "it tests a wait, whatever the body"
broker: {settings: {limits: {session_idle_ms: 3600000}}}
vars: {R: "queue://$REALM/a/b"}
steps:
  - {connect: c1, args: {request_timeout_ms: 10000}}
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: a}}, save: {a: values}}
  - {start: method.call, on: c1, call: waiting, args: {method: queue.wait, values: {route: $R, message_id: $a, wait: "600000"}}}
  - await: {link: c1, dir: up, message: queue.wait}
  - each:
      in: [2, 3, 4, 5]
      var: n
      steps:
        - mark: cutting
        - cut: c1
        - settle: all
        - advance: {s: 6}
        - await: {link: c1, dir: up, message: queue.wait, since: cutting}
  # The job ends without a record while the client is away for three request timeouts.
  - {shut: c1, as: dark}
  - mark: away
  - cut: c1
  - settle: all
  - advance: {s: 30}
  - pending: waiting
  - {do: queue.remove, on: p, args: {route: $R, message_id: $a}}
  - lift: dark
  - advance: {s: 7}
  - {join: waiting, ok: {values: {id: $a, state: cancelled}}}
  - await: {link: c1, dir: up, message: queue.wait, since: away, where: {wait: {$max: 546000}, known_for: {$min: 54000}}}
  # A broker that is still away a request timeout after the deadline fails it.
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: b}}, save: {b: values}}
  - mark: last
  - {start: method.call, on: c1, call: failing, args: {method: queue.wait, values: {route: $R, message_id: $b, wait: "20000"}}}
  - await: {link: c1, dir: up, message: queue.wait, since: last}
  - {shut: c1, as: gone}
  - cut: c1
  - settle: all
  - advance: {s: 29}
  - pending: failing
  - advance: {s: 2}
  - {join: failing, err: {code: request.timeout, operation: queue.wait}}
