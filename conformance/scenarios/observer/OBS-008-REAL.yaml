# yaml-language-server: $schema=../schema.json
id: OBS-008-REAL
title: a change right after ready is told, and the state stays ready, on a real clock
proves: [OB-20, OB-53]
subject: client
time: real
needs: [obs]
vars:
  R: "lease://$REALM/renderers"
  S: "lease://$REALM/renderers/*"
steps:
  - peer: holder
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
  - do: obs.changes.read
    of: ch1
    ok: {changes: [{kind: reset, snapshot: {routes: {$len: 0}}}]}
  # A driver may report the state after it has answered obs.ready.
  - event: {of: o1, ev: observer.state, where: {state: ready}}
  - mark: change
  - do: lease.acquire
    on: holder
    args: {route: $R/z, owner_id: w, ttl: 3600}
    ok: {kind: acquired}
  - do: obs.changes.read
    of: ch1
    ok: {changes: [{kind: added, route: $R/z}]}
  - do: obs.snapshot
    of: o1
    ok: {routes: [$R/z]}
  - do: obs.status
    of: o1
    ok: {state: ready, passes: 1}
  - events: {of: o1, ev: observer.state, since: change, is: 0}
always:
  - count: {link: c1, dir: up, message: lease.query, at: read, is: 0}
  - count: {link: c1, dir: up, message: lease.acquire, at: read, is: 0}
  - count: {link: c1, dir: up, message: lease.renew, at: read, is: 0}
  - count: {link: c1, dir: up, message: lease.release, at: read, is: 0}
