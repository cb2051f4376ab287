# yaml-language-server: $schema=../schema.json
id: HISTORY-SDK-FAILURES
title: a program reads the failures of a handler, and a crash has a trace unless the broker is older
subject: client
transports: [tcp]
time: virtual
auth: [anonymous]
auth_reason: "HISTORY-FAILURES sends the same requests with a JWT"
proves: [Q-203]
refuses: [Q-203]
needs: [queue, methods]
small_bodies: "it tests failures, whatever the body"
vars: {R: "queue://$REALM/a/b"}
steps:
  - {connect: c1, args: {service_name: mailer}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: a, max_attempts: "1"}}, save: {a: values}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - {do: queue.finish, of: k1, args: {message: $a, fail: broken}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: b, max_attempts: "1"}}, save: {b: values}}
  - event: {of: k1, ev: queue.message, where: {message: $b}}
  - {do: queue.finish, of: k1, args: {message: $b, crash: true}}
  - {do: queue.drain, of: k1}
  - do: method.call
    on: c1
    args: {method: queue.failures, values: {route: $R, message_id: $a}}
    ok: {values: [{attempt: "1", service: mailer, reason: {$contains: broken}, causes: ""}]}
  - {do: method.call, on: c1, args: {method: queue.failures, values: {route: $R, message_id: $b}}, ok: {values: [{trace: {$re: "."}}]}}
  # The same crash, with a broker that lacks the capability.
  - {link: c2, hides: [job_history]}
  - connect: c2
  - {do: queue.consume, on: c2, as: k2, args: {selector: $R}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: c, max_attempts: "1"}}, save: {c: values}}
  - event: {of: k2, ev: queue.message, where: {message: $c}}
  - {do: queue.finish, of: k2, args: {message: $c, crash: true}}
  - {do: queue.drain, of: k2}
  - await: {link: c2, dir: up, message: queue.settle, where: {settlements: [{outcome: retry, causes: {$absent: true}, trace: {$absent: true}}]}}
  # A failover leads to such a broker before the outcome has arrived.
  - {peer: p, save: {more: lifecycle.more_capabilities}}
  - connect: c3
  - {do: queue.consume, on: c3, as: k3, args: {selector: $R}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: d, max_attempts: "2"}}, save: {d: values}}
  - event: {of: k3, ev: queue.message, where: {message: $d}}
  - settle: all
  - advance: {ms: 1050}
  - await: {link: c3, dir: down, message: queue.keep}
  - drop: {link: c3, dir: up, message: queue.settle}
  - {do: queue.finish, of: k3, args: {message: $d, crash: true}}
  - await: {link: c3, dir: up, message: queue.settle, at: read}
  - edit: {link: c3, dir: down, message: session.server_hello, set: {lifecycle.more_capabilities: {$sum: [$more, -1024]}}} # bit 42
  - reset: c3
  - event: {of: c3, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c3, ev: client.state, where: {state: ready, sessions: 2}}
  - await: {link: c3, dir: up, message: queue.settle, where: {settlements: [{outcome: retry, trace: {$absent: true}}]}}
  - {do: queue.drain, of: k3}
