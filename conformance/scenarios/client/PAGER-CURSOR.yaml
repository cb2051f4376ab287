# yaml-language-server: $schema=../schema.json
id: PAGER-CURSOR
title: a cursor belongs to its session, its selector and its broker; misuse is a typed error and the listing does not begin again
proves: [L-69]
refuses: [LC-02, LC-05, LC-06, LC-09, L-64]
codes: [LEASE_INVALID_LIST_CURSOR]
subject: client
time: virtual
needs: [list]
vars: {S: "lease://$REALM/jobs/*"}
steps:
  - peer: holder
  - each:
      in: [a, b, c, d, e]
      var: leaf
      steps:
        - do: lease.acquire
          on: holder
          args: {route: "lease://$REALM/jobs/$leaf", owner_id: w, ttl: 3600}
  - connect: c1
  - do: list.open
    on: c1
    as: p1
    args: {selector: $S, page_size: 2}
  - do: list.next_page
    of: p1
    ok: {items: {$len: 2}, has_next: true}
  - do: list.open
    on: c1
    as: p2
    args: {selector: "lease://$REALM/**", cursor_of: p1, page_size: 2}
  - do: list.collect
    of: p2
    err: {code: LEASE_INVALID_LIST_CURSOR, class: CursorInvalid, retry: immediate, outcome: rejected, wire: true, text: {$contains: other selector}}
  - count: {link: c1, dir: up, message: lease.list, is: 2}
  # A mismatch does not consume the snapshot.
  - do: list.open
    on: c1
    as: p3
    args: {selector: $S, cursor_of: p1, page_size: 500}
  - do: list.collect
    of: p3
    ok: {items: {$len: 3}}
  # Another session.
  - cut: c1
  - settle: all
  - advance: {s: 1}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - do: list.open
    on: c1
    as: p4
    args: {selector: $S, page_size: 2}
  - do: list.next_page
    of: p4
    ok: {has_next: true}
  - cut: c1
  - settle: all
  - advance: {s: 1}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 3}}
  - mark: lost
  - do: list.next_page
    of: p4
    err: {code: LEASE_INVALID_LIST_CURSOR, text: {$contains: other session}}
  - count: {link: c1, dir: up, message: lease.list, since: lost, is: 1}
  # Another broker.
  - do: list.open
    on: c1
    as: p5
    args: {selector: $S, page_size: 2}
  - do: list.next_page
    of: p5
    ok: {has_next: true}
  - restart_broker: b1
  - advance: {s: 31, only: broker} # it grants nothing while an earlier holder may trust its lease
  - settle: all
  - repeat: {times: 8, steps: [{advance: {ms: 500}}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 4}}
  - mark: restarted
  - do: list.next_page
    of: p5
    err: {code: LEASE_INVALID_LIST_CURSOR, class: CursorInvalid, text: {$contains: broker lifetime}}
  - count: {link: c1, dir: up, message: lease.list, since: restarted, is: 1}
  # A listing of which items were given out never starts again by itself.
  - peer: again
  - each:
      in: [a, b, c]
      var: leaf
      steps:
        - {do: lease.acquire, on: again, args: {route: "lease://$REALM/jobs/$leaf", owner_id: w, ttl: 3600}}
  - mark: second
  - answer: {link: c1, dir: up, message: lease.list, nth: 2, form: refusal, value: {code: LEASE_INVALID_LIST_CURSOR, message: gone}}
  - {do: list.open, on: c1, as: p6, args: {selector: $S, page_size: 2}}
  - {do: list.collect, of: p6, err: LEASE_INVALID_LIST_CURSOR}
  - count: {link: c1, dir: up, message: lease.list, at: read, since: second, is: 2}
