# yaml-language-server: $schema=../schema.json
id: BULK-CONFIRMED
title: the reply to a later request makes room for large requests, unless that request may overtake
proves: [N-12, W-85]
refuses: [N-12]
auth: [anonymous]
auth_reason: it is long, and a token plays no part
subject: client
time: virtual
needs: [queue]
vars: {Q: "queue://$REALM/jobs/a", L: "lease://$REALM/work/a", M: "lease://$REALM/work/b", large: {$repeat: {text: "00", times: 60000}}}
steps:
  - connect: c1
  - {do: lease.acquire, on: c1, as: l1, args: {route: $L, ttl_ms: 6000}}
  - {do: lease.acquire, on: c1, as: l2, args: {route: $M, ttl_ms: 600000}}
  # Neither the replies to the large requests nor a barrier confirm anything.
  - hold_alone: {link: c1, dir: down, message: queue.enqueue, times: 0, as: replies}
  - hold_alone: {link: c1, dir: down, message: notice.unsubscribe, times: 0, as: barriers}
  - repeat: {times: 24, var: i, steps: [{start: queue.send, on: c1, args: {route: $Q, bytes: $large}, call: "send$i"}]}
  - settle: all
  - advance: {s: 3}
  - await: {link: c1, dir: down, message: lease.renew}
  - settle: all
  # Nine of them fill sdk_publish_window_bytes, and the renewal may have overtaken them.
  - count: {link: c1, dir: up, message: queue.enqueue, at: read, max: 10}
  # A release has priority too, but the broker executes it in order.
  - {do: lease.release, of: l1}
  - await: {link: c1, dir: up, message: queue.enqueue, at: read, n: 16}
  - settle: all
  - count: {link: c1, dir: up, message: queue.enqueue, at: read, max: 20}
  - {do: lease.release, of: l2}
  - await: {link: c1, dir: down, message: queue.enqueue, at: read, n: 24}
  # So does an ordinary request. It is made while no large one waits, because an SDK may keep them all in order.
  - {do: lease.query, on: c1, args: {route: $L}}
  - repeat: {times: 8, var: i, steps: [{start: queue.send, on: c1, args: {route: $Q, bytes: $large}, call: "more$i"}]}
  - await: {link: c1, dir: down, message: queue.enqueue, at: read, n: 32}
  - release: replies
  - repeat: {times: 24, var: i, steps: [{join: "send$i"}]}
  - repeat: {times: 8, var: i, steps: [{join: "more$i"}]}
