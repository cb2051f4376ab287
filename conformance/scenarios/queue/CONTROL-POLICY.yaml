# yaml-language-server: $schema=../schema.json
id: CONTROL-POLICY
title: a policy changes by setting, and outlasts an idle queue and a restart
proves: [Q-60, Q-63]
refuses: [Q-60]
codes: [QUEUE_BAD_REQUEST, QUEUE_FULL]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {limits: {session_idle_ms: 3600000, queue_idle_secs: 10, queues_per_family_max: 1}}}
vars:
  R: "queue://$REALM/a/q"
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: queue.info, on: p, args: {route: $R}, ok: {ready: 0, running: 0, dead: 0, gate: open, policy: {paused: false, concurrency: 0}}}
  - {do: queue.configure, on: p, args: {route: $R, concurrency: 2, rate: 5, rate_period: 2000, burst: 3, first_backoff: 500}}
  - {do: queue.configure, on: p, args: {route: $R, paused: true, concurrency: 0}}
  - {do: queue.info, on: p, args: {route: $R}, ok: {gate: paused, policy: {concurrency: 0, rate: 5, rate_period: 2000, burst: 3}}}
  - {do: queue.configure, on: p, args: {route: $R, rate: 0}}
  - each:
      in:
        - {route: $R, paused: false, longest_backoff: 499}
        - {route: $R, paused: false, burst: 1}
        - {route: $R, paused: false, rate_period: 1000}
      var: invalid
      steps: [{do: queue.configure, on: p, args: $invalid, err: QUEUE_BAD_REQUEST}]
  - advance: {s: 120}
  - {do: queue.configure, on: p, args: {route: "${R}2", paused: true}, err: {code: QUEUE_FULL, text: {$contains: queues_per_family_max}}}
  - restart_broker: b1
  - {peer: p2, capabilities: [lifecycle, job_control]}
  - {do: queue.info, on: p2, args: {route: $R}, ok: {policy: {paused: true, rate: 0, rate_period: 0, burst: 0, first_backoff: 500, longest_backoff: 0}}}
