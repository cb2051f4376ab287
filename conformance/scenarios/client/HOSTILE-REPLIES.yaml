# yaml-language-server: $schema=../schema.json
id: HOSTILE-REPLIES
title: an answer that cannot be ends the session as a violation, and the one who asked is told so
refuses: [E-01, W-02, W-03, W-41, W-58]
proves: [E-01]
codes: [protocol.violation]
subject: client
time: virtual
budget_ms: 120000 # a busy machine delays each of the round trips of its 40 advances
auth: [anonymous]
auth_reason: its broker is scripted and does not look at tokens
needs: [lease]
vars: {R: "lease://$REALM/jobs"}
steps:
  - fake: f1
    script:
      rules:
        - {on: {message: lease.acquire, where: {route: $R/trailing}}, do: [{reply: {message: lease.acquire, value: {kind: 0, fencing_token: 5}, append: "00", fit: true}}]}
        - {on: {message: lease.acquire, where: {route: $R/short}}, do: [{reply: {message: lease.acquire, value: {kind: 0, fencing_token: 5}, cut: 1, fit: true}}]}
        - {on: {message: lease.acquire, where: {route: $R/kind}}, do: [{reply: {message: lease.acquire, value: {kind: 9, fencing_token: 5}}}]}
        - {on: {message: lease.acquire, where: {route: $R/status}}, do: [{reply: {message: lease.acquire, value: {kind: 0, fencing_token: 5}, set: {"5": "07"}}}]}
        - {on: {message: lease.acquire, where: {route: $R/envelope}}, do: [{reply: {message: lease.acquire, value: {code: LEASE_HELD, message: x}, append: "00", fit: true}}]}
        - {on: {message: lease.acquire, where: {route: $R/type}}, do: [{reply: {message: lease.release, value: {}}}]}
        - {on: {message: lease.acquire, where: {route: $R/third}}, do: [{reply: {message: lease.acquire, value: {kind: 2, fencing_token: 5}}}, {reply: {message: lease.acquire, value: {kind: 2, fencing_token: 5}}}]}
        - {on: {message: lease.acquire, where: {route: $R/cut}}, do: [{reply: {message: lease.acquire, value: {kind: 0, fencing_token: 5}, cut: 1}}]}
        - {on: {message: lease.acquire, where: {route: $R/empty}}, do: [{message: ""}]}
        - {on: {message: lease.acquire, where: {route: $R/label}}, do: [{message: "03 0008 0000000000000001"}]}
        - {on: {message: lease.acquire, where: {route: $R/zero}}, do: [{message: "03 0008 0000000000000000 ff0190 000a 00 00 0000000000000005"}]}
        - {on: {message: lease.acquire, where: {route: $R/labels}}, do: [{message: "03 0008 0000000000000001 03 0008 0000000000000001 ff0190 000a 00 00 0000000000000005"}]}
        - {on: {message: lease.acquire, where: {route: $R/push}}, do: [{reply: {message: lease.notify, label: 1, value: {subscription_id: 1, route: $R/x, payload_length: 0}}}]}
        - {on: {message: lease.acquire, where: {route: $R/unasked}}, do: [{reply: {message: lease.query, no_label: true, value: {held: false, pending_waiters: 0}}}]}
        - {on: {message: lease.acquire, where: {route: $R/hello}}, do: [{send_hello: {}}]}
        - {on: {message: lease.acquire, where: {route: $R/connect}}, do: [{message: "01 0000"}]}
        - {on: {message: lease.acquire, where: {route: $R/goaway}}, do: [{send: {message: session.goaway, value: {grace_ms: 1, code: 1, reason: xyz}, cut: 1, fit: true}}]}
        - {on: {message: lease.acquire, where: {route: $R/ended}}, do: [{send: {message: session.sub_ended, value: {domain: 4, subscription_id: 7, code: 1, dropped: 1, reason: xyz}, cut: 1, fit: true}}]}
        - {on: {message: lease.acquire, where: {route: $R/ping}}, do: [{message: "f1 0007 00000000000000"}]}
        - {on: {message: lease.acquire, where: {route: $R/escape}}, do: [{message: "ff0005 0000"}]}
        - {on: {message: lease.query}, do: [{reply: {message: lease.query, value: {held: false, pending_waiters: 0}}}]}
  - link: c1
    to: f1
  - each:
      in: [trailing, short, kind, status, envelope, type, third, cut, empty, label, zero, labels, push, unasked, hello, connect, goaway, ended, ping, escape]
      var: leaf
      steps:
        - connect: "c$leaf"
          through: c1
          args: {owner_id: w1}
        - start: lease.acquire
          on: "c$leaf"
          as: "l$leaf"
          args: {route: $R/$leaf, ttl_ms: 30000}
          call: acquiring
        - event: {of: "c$leaf", ev: client.state, where: {state: reconnecting, reason: protocol.violation}}
        - join: acquiring
          err: {code: protocol.violation, class: ProtocolError, retry: reconnect, outcome: unknown, wire: false}
        - settle: all
        - repeat: {times: 2, steps: [{advance: {ms: 250, only: driver}}]}
        - event: {of: "c$leaf", ev: client.state, where: {state: ready, sessions: 2}}
        - do: lease.query
          on: "c$leaf"
          args: {route: $R/$leaf}
        - do: client.close
          on: "c$leaf"
