# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-WAIT
title: a receive that waits is not in flight, outlasts the request timeout, and leaves nothing reserved when it is given up
proves: [Q-31, W-57]
refuses: [Q-31]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - {connect: c1, args: {in_flight: 1}}
  - {start: queue.receive, on: c1, call: long, args: {selector: $R, wait_ms: 45000}}
  - {start: queue.receive, on: c1, call: other, args: {selector: "queue://$REALM/other/*", wait_ms: 5000}}
  - settle: all
  - {do: queue.send, on: c1, args: {route: "queue://$REALM/other/a"}}
  - {join: other, ok: {items: [{route: "queue://$REALM/other/a"}]}}
  - repeat: {times: 4, steps: [{advance: {s: 10}}]}
  - await: {link: c1, dir: up, message: queue.take, where: {selector: $R, wait: 15}}
  - pending: long
  - advance: {s: 16}
  - {join: long, ok: {items: []}}
  - {start: queue.receive, on: c1, call: parked, args: {selector: $R, wait_ms: 30000}}
  - settle: all
  - cancel: parked
  - {join: parked, cancelled: true}
  - settle: all
  - {broker_stats: b1, is: {parked: 0}}
  # Messages win against the CANCEL, with and without their routes.
  - each:
      in: [{selector: $R, rule: plain}, {selector: "queue://$REALM/a/*", rule: routed}]
      var: row
      steps:
        - {do: queue.send, on: c1, args: {route: $R}, save: {a: message}}
        - hold: {link: c1, dir: down, message: queue.take, as: $row.rule}
        - {start: queue.receive, on: c1, call: crossed, args: {selector: $row.selector}}
        - await: {link: c1, dir: down, message: queue.take, at: read, where: {deliveries: [{message_id: $a}]}}
        - cancel: crossed
        - {join: crossed, cancelled: true}
        - release: $row.rule
        - await: {link: c1, dir: up, message: queue.settle, where: {route: $R, settlements: [{message_id: $a, outcome: release}]}}
        - {do: queue.receive, on: c1, args: {selector: $R, wait_ms: 1000}, ok: {items: [{message: $a, attempt: 1}]}}
        - {do: queue.complete, args: {message: $a}}
