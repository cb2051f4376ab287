# yaml-language-server: $schema=../schema.json
id: SCOPED-GOAWAY
title: after GOAWAY a client cancels the body of a scoped form, and keeps the lease and the session until it has returned
proves: [L-109]
refuses: [L-109]
codes: [GOAWAY_SHUTDOWN, GOAWAY_DRAIN, lease.lost]
subject: client
time: virtual
auth: [anonymous]
auth_reason: its broker is scripted and does not look at tokens
needs: [lease, scoped]
vars:
  R: "lease://$REALM/jobs"
  restarted: {code: lease.lost, reason: broker_restarted}
  disconnected: {code: lease.lost, reason: disconnected}
steps:
  - fake: f1
    script:
      rules:
        - {on: {message: lease.acquire, where: {route: $R/late}}, do: [{wait: grant}, {reply: {message: lease.acquire, value: {kind: 0, fencing_token: 5}}}]}
        - on: {message: lease.acquire, where: {route: $R/queued}}
          do:
            - reply: {message: lease.acquire, value: {kind: 2, fencing_token: 5}}
            - wait: grant
            - reply: {message: lease.acquire, value: {kind: 0, fencing_token: 5}}
        - {on: {message: lease.acquire}, do: [{reply: {message: lease.acquire, value: {kind: 0, fencing_token: 5}}}]}
        - {on: {message: lease.renew}, do: [{reply: {message: lease.renew, value: {fencing_token: 5}}}]}
        - {on: {message: lease.release}, do: [{reply: {message: lease.release, value: {}}}]}
        - {on: {message: lease.query}, do: [{reply: {message: lease.query, value: {held: false, pending_waiters: 0}}}]}
  - {link: c1, to: f1}
  - {connect: c1, args: {request_timeout_ms: 60000}}
  - {start: lease.run, on: c1, as: leader, args: {route: $R/leader, ttl_ms: 6000}, call: leading}
  - event: {of: leader, ev: lease.body}
  - {start: lease.run, on: c1, as: late, args: {route: $R/late, ttl_ms: 120000}, call: lateRun}
  - await: {link: c1, dir: up, message: lease.acquire, where: {route: $R/late}}
  - {start: lease.acquire, on: c1, as: queued, args: {route: $R/queued, ttl_ms: 120000, wait_ms: 30000}, call: queuing}
  - await: {link: c1, dir: down, message: lease.acquire, where: {kind: queued}}
  - act: f1
    actions: [{send: {message: session.goaway, value: {grace_ms: 25000, code: GOAWAY_SHUTDOWN, reason: stop}}}]
  - event: {of: leader, ev: lease.lost, where: $restarted}
  # No further body starts in this session, and no acquire is sent.
  - {open_gate: f1, gate: grant}
  - await: {link: c1, dir: up, message: lease.release, where: {route: $R/late}}
  - await: {link: c1, dir: up, message: lease.release, where: {route: $R/queued}}
  - {start: lease.acquire, on: c1, as: next, args: {route: $R/next, ttl_ms: 120000}, call: acquiring}
  # The body outlasts its TTL, and can still use the client.
  - repeat: {times: 8, steps: [{advance: {s: 1, only: driver}}, {settle: all}]}
  - {do: lease.query, on: c1, args: {route: $R/leader}}
  - count: {link: c1, dir: up, message: lease.renew, where: {route: $R/leader}, min: 2}
  - count: {link: c1, dir: up, message: lease.release, where: {route: $R/leader}, is: 0}
  - count: {link: c1, dir: up, message: lease.acquire, is: 3}
  - count: {link: c1, dir: up, message: session.connect, is: 1}
  - events: {of: late, ev: lease.body, is: 0}
  - {do: lease.finish, of: leader}
  - {join: leading, err: $restarted}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - count: {link: c1, dir: up, message: lease.release, where: {route: $R/leader}, is: 1}
  - settle: all
  - advance: {ms: 250, only: driver}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - join: acquiring
  - join: queuing
  - event: {of: late, ev: lease.body}
  - {do: lease.release, of: next}
  - {do: lease.release, of: queued}
  # If the broker does not close the session, a body that does not return gets the grace period and the close timeout.
  - act: f1
    actions: [{send: {message: session.goaway, value: {grace_ms: 25000, code: GOAWAY_DRAIN, reason: replaced}}}]
  - event: {of: late, ev: lease.lost, where: $disconnected}
  - settle: all
  - repeat: {times: 29, steps: [{advance: {s: 1, only: driver}}, {settle: all}]}
  - {do: client.status, on: c1, ok: {state: draining}}
  - repeat: {times: 6, steps: [{advance: {s: 1, only: driver}}, {settle: all}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 3}}
  - {do: lease.finish, of: late}
  - {join: lateRun, err: $disconnected}
  # When the grace period ends, the client leaves the close to the broker.
  - {start: lease.run, on: c1, as: stuck, args: {route: $R/stuck, ttl_ms: 120000}, call: stuckRun}
  - event: {of: stuck, ev: lease.body}
  - act: f1
    actions: [{send: {message: session.goaway, value: {grace_ms: 2000, code: GOAWAY_DRAIN, reason: replaced}}}]
  - event: {of: stuck, ev: lease.lost, where: $disconnected}
  - settle: all
  - repeat: {times: 6, steps: [{advance: {s: 1, only: driver}}, {settle: all}]}
  - {do: client.status, on: c1, ok: {state: draining}}
  - count: {link: c1, dir: up, message: lease.release, where: {route: $R/stuck}, is: 0}
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - repeat: {times: 6, steps: [{advance: {s: 1, only: driver}}, {settle: all}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 4}}
  - {do: lease.finish, of: stuck}
  - {join: stuckRun, err: $disconnected}
  # A handle whose lost signal is watched gets that signal in time to release the lease.
  - {do: lease.acquire, on: c1, as: watched, args: {route: $R/watched, ttl_ms: 120000}}
  - settle: all
  - act: f1
    actions: [{send: {message: session.goaway, value: {grace_ms: 25000, code: GOAWAY_SHUTDOWN, reason: stop}}}]
  - event: {of: watched, ev: lease.lost, where: $restarted}
  - await: {link: c1, dir: up, message: lease.release, where: {route: $R/watched}}
