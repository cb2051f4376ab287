# yaml-language-server: $schema=../schema.json
id: STATES-GROUP-LIMITS
title: a group has a burst on top of its rate and a limit of waiting jobs, and the largest groups are listed
subject: broker
transports: [tcp]
time: virtual
proves: [Q-187, Q-188, Q-189]
refuses: [Q-187, Q-188, Q-189]
codes: [QUEUE_BAD_REQUEST, QUEUE_FULL]
vars:
  R: "queue://$REALM/a/q"
  take: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}
steps:
  - {peer: p, capabilities: [lifecycle, job_control, job_endings, job_steering, job_states]}
  - {do: queue.configure, on: p, args: {route: $R, group_burst: 2}, err: QUEUE_BAD_REQUEST}
  - {do: queue.configure, on: p, args: {route: $R, group_rate: 1000, group_rate_period: 86400000, group_burst: 2, group_concurrency: 9, group_max_waiting: 3}}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: [{body: a, group: g}, {body: b, group: g}, {body: c, group: g}]}}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: [{body: x, group: h}, {body: d, group: g}]}, err: QUEUE_FULL}
  - {do: queue.enqueue, on: p, args: {route: $R, body: y, group: h, delay: 3600}}
  - {do: queue.largest_groups, on: p, args: {route: $R}, ok: {groups: [{group: g, waiting: 3}, {group: h, waiting: 1}], truncated: false}}
  - {do: queue.largest_groups, on: p, args: {route: $R, limit: 1}, ok: {groups: [{group: g, waiting: 3}], truncated: true}}
  - {do: queue.largest_groups, on: p, args: {route: "queue://$REALM/a/*"}, err: QUEUE_BAD_REQUEST}
  - {do: queue.take, on: p, args: $take, ok: {deliveries: [{body: a}, {body: b}]}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: d, group: g}}
  - {do: queue.info, on: p, args: {route: $R}, ok: {group_burst: 2, group_max_waiting: 3, rate_limited_groups: 1}}
