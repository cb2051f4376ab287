# yaml-language-server: $schema=../schema.json
id: RPC-PLAIN
title: the frames of a worker reach the caller as they are, also in one session
proves: [P-01, P-02, P-03, P-08, P-09, P-10, P-11, P-12, P-15]
labels: [on, off]
codes: [RPC_BACKEND_ERROR]
subject: broker
time: real
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}}
steps:
  - peer: p
  - peer: w
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/**", max_concurrent: 1}}
  - each:
      in: [p, w, p]
      var: caller
      steps:
        - mark: round
        - {send: $caller, message: rpc.call, value: {call_id: $A, route: "$R/a/b", body: $hi}}
        - {do: notice.unsubscribe, on: $caller, args: {subscription_id: 0}}
        - {do: notice.unsubscribe, on: w, args: {subscription_id: 0}}
        - count: {peer: w, dir: down, message: rpc.invoke, is: 1, since: round}
        - {expect: w, message: rpc.invoke, label: 0, where: {call_id: $A, route: $R/a/b, body: $hi, ext: {$absent: true}}}
        - {send: w, message: rpc.response, value: {call_id: $A, sequence: 0, last: false, body: $hi}}
        - {send: w, message: rpc.response, value: {call_id: $A, sequence: 1, last: true, body: {$bytes: ""}}}
        - {do: notice.unsubscribe, on: w, args: {subscription_id: 0}}
        - {do: notice.unsubscribe, on: $caller, args: {subscription_id: 0}}
        - count: {peer: $caller, dir: down, message: rpc.response, is: 2, since: round}
        - {expect: $caller, message: rpc.response, where: {call_id: $A, sequence: 0, last: false, body: $hi}}
        - {expect: $caller, message: rpc.response, where: {call_id: $A, sequence: 1, last: true, body: {$len: 0}}}
  - {send: p, message: rpc.call, label: 7, value: {call_id: $B, route: $R, body: $hi}, when: {labels: on}}
  - {send: p, message: rpc.call, value: {call_id: $B, route: $R, body: $hi}, when: {labels: off}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: {$hex: "01 0000177a 00000002 6e6f"}}}
  - {expect: p, message: rpc.response, label: 0, where: {call_id: $B, code: RPC_BACKEND_ERROR, message: "no"}}
  - count: {peer: p, dir: down, message: rpc.response, is: 5}
