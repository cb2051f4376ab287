# yaml-language-server: $schema=../schema.json
id: FLOW-SDK-RESEND
title: a checkpoint, a child and a signal whose replies are lost are resent and take effect once
subject: client
transports: [tcp]
time: virtual
auth: [anonymous]
auth_reason: "broker scenarios send the same requests with a JWT"
needs: [queue, workers, methods]
proves: [Q-152]
small_bodies: "it counts on one session"
vars:
  R: "queue://$REALM/a/orders"
  C: "queue://$REALM/a/parcels"
steps:
  - {connect: c1, args: {events: true}}
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, flows]}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: order}}, save: {id: values}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - event: {of: k1, ev: queue.message, save: {a: message}}
  - routine: reconnect
    steps:
      - settle: all
      - reset: c1
      - event: {of: c1, ev: client.state, where: {state: reconnecting}}
      - eventually: {steps: [{advance: {ms: 250}}, {do: client.status, on: c1, ok: {state: ready}}]}
      - settle: all
      - advance: {s: 1}
  - settle: all
  - advance: {ms: 1050}
  - await: {link: c1, dir: down, message: queue.keep}
  - drop: {link: c1, dir: down, message: queue.set_step}
  - {start: queue.step, call: step, args: {message: $a, name: charge, bytes: "01"}}
  - run: reconnect
  - {join: step, ok: {ran: true, bytes: "01"}}
  - drop: {link: c1, dir: down, message: queue.enqueue}
  - {start: queue.send_child, on: c1, call: child, args: {message: $a, name: pack, route: $C}}
  - run: reconnect
  - {join: child}
  - {do: queue.info, on: p, args: {route: $C}, ok: {ready: 1}}
  - drop: {link: c1, dir: down, message: queue.set_step}
  - {start: method.call, on: c1, call: signal, args: {method: queue.set_step, values: {route: $R, message_id: $id, name: s, value: v}}}
  - run: reconnect
  - {join: signal, ok: {values: {value: v}}}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - {do: queue.drain, of: k1}
