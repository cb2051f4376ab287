# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-UNSTARTED
title: prefetched jobs that a consumer releases do not count for the rate
proves: [Q-62]
transports: [tcp]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {peer: p, capabilities: [lifecycle, transfer, job_control]}
  - {do: queue.configure, on: p, args: {route: $R, rate: 4, rate_period: 3600000, burst: 4}}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: {$list: {times: 6, var: i, value: {body: x}}}}, save: {m1: first_id}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, prefetch: 3}}
  - event: {of: k1, ev: queue.message, next: true, where: {message: $m1}}
  - settle: all
  - {broker_stats: b1, is: {reservations: 4}}
  - advance: {ms: 1050}
  - eventually: {steps: [{broker_stats: b1, is: {reservations: 1}}]}
  - {do: queue.take, on: p, args: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}, ok: {deliveries: {$len: 3}}}
