# yaml-language-server: $schema=../schema.json
id: CONTROL-TIMES
title: delays and expiries count milliseconds, and run_at is a delay until a time
proves: [Q-65]
refuses: [Q-65]
codes: [QUEUE_BAD_REQUEST]
subject: broker
transports: [tcp]
time: virtual
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
  now: 1893456000000
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - set: {soon: {$sum: [$now, 3000]}}
  - each:
      in:
        - {route: $R, body: no, run_at: $soon, delay: 1}
        - {route: $R, body: no, run_at: $soon, delay_fraction: 1}
        - {route: $R, body: no, run_at: $soon, expires_after: 3}
        - {route: $R, body: no, run_at: 4102444800000} # 2100
        - {route: $R, body: no, delay: 1, delay_fraction: 500, expires_after: 1, expires_after_fraction: 500}
        - {route: $R, body: no, delay_fraction: 1000}
      var: invalid
      steps: [{do: queue.enqueue, on: p, args: $invalid, err: QUEUE_BAD_REQUEST}]
  - {do: queue.enqueue, on: p, args: {route: $R, body: past, run_at: 1000}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: a, delay: 1, delay_fraction: 500}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: b, run_at: $soon, expires_after: 3, expires_after_fraction: 500}, save: {b: message_id}}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: past}]}}
  - advance: {ms: 1499}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: []}}
  - advance: {ms: 51}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: a, sent_at: $now}]}}
  - advance: {ms: 1449}
  - {do: queue.get, on: p, args: {route: $R, message_id: $b}, ok: {record: {state: delayed, ready_at: $soon}}}
  - advance: {ms: 500}
  - {do: queue.get, on: p, args: {route: $R, message_id: $b}, ok: {record: {state: ready}}}
  - advance: {ms: 51}
  - {do: queue.get, on: p, args: {route: $R, message_id: $b}, ok: {record: {state: dead, last_error: expired}}}
