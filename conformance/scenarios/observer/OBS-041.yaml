# yaml-language-server: $schema=../schema.json
id: OBS-041
title: a broker that is restarted on the same address loses what was not taken again, and the holder of the rest is another one
proves: [OB-30, OB-33, OB-35, OB-50, OB-53]
subject: client
time: virtual
needs: [obs]
vars:
  R: "lease://$REALM/renderers"
  S: "lease://$REALM/renderers/*"
steps:
  - peer: holder
  - each:
      in: [a, b, c]
      var: leaf
      steps:
        - do: lease.acquire
          on: holder
          args: {route: $R/$leaf, owner_id: w, ttl: 3600}
          ok: {kind: acquired}
  - connect: c1
  - do: obs.open
    on: c1
    args: {selector: $S}
    as: o1
  - do: obs.ready
    of: o1
  - do: obs.changes.open
    of: o1
    as: ch1
  # What is not there when everybody is at rest is not waited for: the command is cancelled, unless it has ended.
  - start: obs.changes.read
    of: ch1
    call: read1
  - settle: all
  - cancel: read1
    ok: {changes: [{kind: reset, snapshot: {routes: {$len: 3}}}]}
  - do: obs.snapshot
    of: o1
    save: {before: .}
  - refuse: c1
    as: away
  - cut: c1
  - settle: all
  - restart_broker: b1
  - advance: {s: 31, only: broker} # it grants nothing while an earlier holder may trust its lease
  - peer: again
  - do: lease.acquire
    on: again
    args: {route: $R/b, owner_id: w, ttl: 3600}
    ok: {kind: acquired}
  - mark: away
  - lift: away
  - advance: {s: 1}
  - start: obs.changes.read
    of: ch1
    args: {n: 5}
    call: read2
  - settle: all
  - cancel: read2
    ok:
      changes:
        [{kind: stale, reason: disconnected},
         {kind: removed, route: $R/a},
         {kind: changed, route: $R/b},
         {kind: removed, route: $R/c},
         {kind: fresh}]
  - settle: all
  - do: obs.changes.read
    of: ch1
    args: {n: 0}
    ok: {changes: []}
  - do: obs.status
    of: o1
    ok: {state: ready, generation: 2, passes: 2}
  - count: {link: c1, dir: up, message: lease.subscribe, since: away, is: 1}
  - do: obs.snapshot
    of: o1
    ok: {stale: false, lifetime: {$any: true, $not: $before.lifetime}, routes: [$R/b]}
    when: {labels: on}
  - do: obs.snapshot
    of: o1
    ok: {stale: false, lifetime: "", routes: [$R/b]}
    when: {labels: off}
always:
  - count: {link: c1, dir: up, message: lease.query, at: read, is: 0}
  - count: {link: c1, dir: up, message: lease.acquire, at: read, is: 0}
  - count: {link: c1, dir: up, message: lease.renew, at: read, is: 0}
  - count: {link: c1, dir: up, message: lease.release, at: read, is: 0}
