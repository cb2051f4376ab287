# yaml-language-server: $schema=../schema.json
id: HANDLE-EXTEND-DUE
title: a renewal that becomes due while an extension is under way does not bring back the ttl of before
proves: [L-96]
subject: client
time: virtual
needs: [lease]
steps:
  - connect: c1
  - do: lease.acquire
    on: c1
    as: l1
    args: {route: "lease://$REALM/jobs/a", ttl_ms: 9000}
  - hold: {link: c1, dir: down, message: lease.renew, as: slow}
  - start: lease.extend
    of: l1
    args: {ttl_ms: 600000}
    call: extending
  - await: {link: c1, dir: down, message: lease.renew, at: read}
  - advance: {s: 4}
  - release: slow
  - join: extending
  - advance: {s: 1}
  - count: {link: c1, dir: up, message: lease.renew, where: {ttl: 9}, is: 0}
  - do: lease.status
    of: l1
    ok: {state: held, deadline_ms: {$min: 500000}}
