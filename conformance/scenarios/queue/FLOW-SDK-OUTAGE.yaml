# yaml-language-server: $schema=../schema.json
id: FLOW-SDK-OUTAGE
title: a handler's step resends its value after a timeout, and across an outage that outlasts the request timeout
subject: client
transports: [tcp]
time: virtual
auth: [anonymous]
auth_reason: "broker scenarios send the same requests with a JWT"
needs: [queue, workers]
proves: [Q-155]
vars:
  R: "queue://$REALM/a/orders"
steps:
  - {connect: c1, args: {events: true, request_timeout_ms: 2000}}
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows]}
  - {do: queue.send, on: c1, args: {route: $R}, save: {a: message}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, reservation_ms: 30000}}
  - event: {of: k1, ev: queue.message, where: {message: $a}}
  - settle: all
  - advance: {ms: 1050}
  - await: {link: c1, dir: down, message: queue.keep}
  - drop: {link: c1, dir: up, message: queue.set_step}
  - {start: queue.step, call: charging, args: {message: $a, name: charge, bytes: "01"}}
  - await: {link: c1, dir: up, message: queue.set_step, at: read}
  - settle: all
  - advance: {s: 3}
  - {join: charging, ok: {ran: true, bytes: "01"}}
  - mark: shipping
  - drop: {link: c1, dir: up, message: queue.set_step}
  - {start: queue.step, call: ship, args: {message: $a, name: ship, bytes: "02"}}
  - await: {link: c1, dir: up, message: queue.set_step, at: read, since: shipping}
  - {shut: c1, as: outage}
  - reset: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - repeat: {times: 7, steps: [{advance: {s: 1}}]}
  - pending: ship
  - lift: outage
  - repeat: {times: 7, steps: [{advance: {s: 1}}]}
  - {join: ship, ok: {ran: true, bytes: "02"}}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - {do: queue.drain, of: k1}
  - {do: queue.peek, on: p, args: {route: $R}, ok: {messages: []}}
  - events: {of: k1, ev: queue.message, is: 1}
