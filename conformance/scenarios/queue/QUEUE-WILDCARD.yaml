# yaml-language-server: $schema=../schema.json
id: QUEUE-WILDCARD
title: a RESERVE with a wildcard takes from each queue in turn, and from none when there are too many
proves: [Q-12]
refuses: [Q-12]
codes: [QUEUE_BAD_REQUEST]
subject: broker
time: virtual
broker: {settings: {limits: {queue_wildcard_queues_max: 3}}}
vars: {R: "queue://$REALM"}
steps:
  - peer: p1
  - each:
      in: [a/x, a/y, a/z, b/x]
      var: path
      steps: [{each: {in: [first, second, third], var: body, steps: [{do: queue.enqueue, on: p1, args: {route: $R/$path, body: $body}}]}}]
  - {do: queue.reserve, on: p1, args: {selector: "$R/**", reservation: 60}, err: QUEUE_BAD_REQUEST}
  - {broker_stats: b1, is: {reservations: 0}}
  - repeat: {times: 3, steps: [{do: queue.reserve, on: p1, args: {selector: "$R/a/*", reservation: 60}, ok: {messages: [{body: first}]}}]}
  - do: queue.reserve
    on: p1
    args: {selector: "$R/a/*", reservation: 60, batch: 4}
    ok: {messages: [{body: second}, {body: second}, {body: second}, {body: third}]}
  # The text decides about the layout, also when it can match one route only.
  - {do: queue.reserve, on: p1, args: {selector: "$R/b/x/**", reservation: 60}, ok: {$variant: reserve_routed, messages: [{concrete_route: $R/b/x}]}}
