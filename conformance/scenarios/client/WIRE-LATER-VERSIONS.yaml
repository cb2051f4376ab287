# yaml-language-server: $schema=../schema.json
id: WIRE-LATER-VERSIONS
title: records, hello fields, capabilities and bytes of later versions are ignored and counted
proves: [W-05, W-68]
codes: [sub.lost]
subject: client
time: virtual
auth: [anonymous]
auth_reason: its broker is scripted and does not look at tokens
needs: [lease, sub, stats]
vars: {R: "lease://$REALM/jobs"}
steps:
  - fake: f1
    script:
      # version 9, all 64 bits, an extension of 44 + 4 bytes.
      hello: {hex: "04 0039 0009 ffffffff 0030 000102030405060708090a0b0c0d0e0f 0000000000000001 00100000 00000000 0000000000000001 ffffffff 01020304 99"}
      rules:
        - {on: {message: lease.query}, do: [{together: [{hex: "ffea60 0003 010203"}, {message: lease.query, value: {held: false, pending_waiters: 0}}, {hex: "63 0000"}]}]}
        - {on: {message: lease.subscribe}, do: [{reply: {message: lease.subscribe, value: {subscription_id: 7}}}]}
  - link: c1
    to: f1
  - connect: c1
    ok: {lifetime: 000102030405060708090a0b0c0d0e0f}
  - do: sub.open
    on: c1
    as: s1
    args: {selector: $R/a}
  - do: stats
    save: {before: unknown_records}
  - do: lease.query
    on: c1
    args: {route: $R/a}
    ok: {held: false}
  - do: lease.query
    on: c1
    args: {route: $R/a}
  - do: stats
    ok: {unknown_records: {$sum: [$before, 4]}}
  - act: f1
    actions: [{send: {message: session.sub_ended, value: {domain: 4, subscription_id: 7, code: 9199, dropped: 1, reason: later}, append: "aabb", fit: true}}]
  - event: {of: s1, ev: sub.ended, where: {code: sub.lost, reason: subscription_ended, dropped: 1}}
  - do: client.status
    on: c1
    ok: {state: ready, sessions: 1}
