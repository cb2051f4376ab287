# yaml-language-server: $schema=../schema.json
id: OBS-032
title: the wait for the periodic pass fills its range under many seeds and never leaves it
proves: [OB-41, OB-46]
subject: client
time: virtual
auth: [anonymous]
auth_reason: it is long, and what it shows is the same with a token
needs: [obs, rng]
transports: [tcp]
budget_ms: 120000   # at each of 200 instants the driver waits until 200 observers are idle
vars:
  R: "lease://$REALM/renderers"
steps:
  - connect: c1
  # The interval is 1 s with a spread of 0.2. The clock stands still while the observers become ready.
  - repeat:
      times: 200
      var: i
      steps:
        - do: rng.seed
          args: {seed: $i}
        - do: obs.open
          on: c1
          as: "o$i"
          args: {selector: "$R/i$i", expected_ttl_ms: 1000, reconcile_min_ms: 1000}
        - do: obs.ready
          of: "o$i"
  - mark: begin
  - advance: {ms: 799, only: driver}
  - count: {link: c1, dir: up, message: lease.list, since: begin, is: 0}
  # Four parts of the range, each of which would get 50 of 200.
  - mark: part0
  - advance: {ms: 101, only: driver}
  - count: {link: c1, dir: up, message: lease.list, since: part0, min: 25, max: 80}
  - mark: part1
  - advance: {ms: 100, only: driver}
  - count: {link: c1, dir: up, message: lease.list, since: part1, min: 25, max: 80}
  - mark: part2
  - advance: {ms: 100, only: driver}
  - count: {link: c1, dir: up, message: lease.list, since: part2, min: 25, max: 80}
  - mark: part3
  - advance: {ms: 100, only: driver}
  - count: {link: c1, dir: up, message: lease.list, since: part3, min: 25, max: 80}
  - advance: {ms: 1, only: driver}
  - count: {link: c1, dir: up, message: lease.list, since: begin, is: 200}
always:
  - count: {link: c1, dir: up, message: lease.query, at: read, is: 0}
  - count: {link: c1, dir: up, message: lease.acquire, at: read, is: 0}
  - count: {link: c1, dir: up, message: lease.renew, at: read, is: 0}
  - count: {link: c1, dir: up, message: lease.release, at: read, is: 0}
