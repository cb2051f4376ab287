# yaml-language-server: $schema=../schema.json
id: QUEUE-PARKED
title: parked requests are served in the order of parking, and end with messages, at their deadline, by CANCEL or with their session
proves: [Q-03, Q-06, Q-13, Q-14, W-72]
refuses: [Q-13, Q-14, W-72]
codes: [QUEUE_FULL, REQUEST_CANCELLED]
subject: broker
time: virtual
broker: {settings: {limits: {queue_waiters_per_queue_max: 3, queue_parked_per_session_max: 2, session_idle_ms: 60000}}}
vars: {R: "queue://$REALM/a/q", exact: {selector: $R, reservation: 100, wait: 20}, wild: {selector: "queue://$REALM/**", reservation: 100, wait: 20}}
steps:
  - each: {in: [p1, p2, p3, gone], var: p, steps: [{peer: $p}]}
  - each:
      in: [{on: gone, args: $exact, call: c0}, {on: p1, args: $exact, call: c1}, {on: p2, args: $wild, call: c2}, {on: p1, args: $exact, call: c3}]
      var: row
      steps: [{start: queue.reserve, on: $row.on, args: $row.args, call: $row.call}, {settle: all}]
  - {do: queue.reserve, on: p1, args: $wild, err: QUEUE_FULL}
  - {do: queue.reserve, on: p3, args: $exact, err: QUEUE_FULL}
  - {do: queue.reserve, on: p1, args: {selector: $R, reservation: 100, wait: 0}, ok: {messages: []}}
  - disconnect: gone
  - eventually: {steps: [{broker_stats: b1, is: {parked: 3}}]}
  - each: {in: [a, b], var: body, steps: [{do: queue.enqueue, on: p3, args: {route: $R, body: $body}}]}
  - {join: c1, ok: {messages: [{body: a}]}}
  - {join: c2, ok: {messages: [{concrete_route: $R, body: b}]}}
  - {do: queue.enqueue, on: p3, args: {route: $R, body: late, delay: 2}}
  - advance: {ms: 1999}
  - {do: queue.reserve, on: p3, args: {selector: $R, reservation: 100}, ok: {messages: []}}
  - pending: c3
  - advance: {ms: 51}
  - {join: c3, ok: {messages: [{body: late}]}}

  - {send: p1, message: queue.reserve, label: 900, value: $exact}
  - {send: p1, message: session.cancel, value: {correlation_id: 900}}
  - {expect: p1, message: queue.reserve, label: 900, where: {code: REQUEST_CANCELLED}, next: true}
  - {expect: p1, message: session.cancelled, where: {correlation_id: 900, outcome: cancelled}, next: true}
  - {do: queue.enqueue, on: p3, args: {route: $R, body: c}}
  - {send: p1, records: [{message: queue.reserve, label: 901, value: $exact}, {message: session.cancel, value: {correlation_id: 901}}]}
  - {expect: p1, message: queue.reserve, label: 901, where: {messages: [{body: c}]}, next: true}
  - {expect: p1, message: session.cancelled, where: {correlation_id: 901, outcome: {$not: cancelled}}, next: true}

  - {start: queue.reserve, on: p1, args: {selector: $R, reservation: 100, wait: 1000}, call: clamped}
  - advance: {s: {$sum: [$bound.queue_wait_secs_max, -1]}}
  - advance: {ms: 999}
  - pending: clamped
  - advance: {ms: 51}
  - {join: clamped, ok: {messages: []}}
