# yaml-language-server: $schema=../schema.json
id: CALLS-PLAIN
title: a call joins the frames that a stream yields
proves: [P-40, P-42]
refuses: [P-40]
codes: [RPC_INVALID_SEQUENCE, RPC_ROUTE_NOT_REGISTERED]
subject: client
time: virtual
needs: [rpc]
vars: {R: "rpc://$REALM", hi: {$bytes: hi}}
steps:
  - connect: c1
  - peer: w
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/a", max_concurrent: 9, ext: {cancellation: true}}}
  - {start: rpc.call, on: c1, call: one, args: {route: $R/a, bytes: "00ff"}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}, where: {route: $R/a, body: {$hex: "00ff"}, ext: {budget: $bound.sdk_request_timeout_ms}}}
  - {do: rpc.stream, on: c1, as: s1, args: {route: $R/a}}
  - {expect: w, message: rpc.invoke, save: {y: call_id}, where: {body: {$len: 0}, ext: {$absent: true}}}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: false, body: $hi}}
  - {send: w, message: rpc.response, value: {call_id: $y, sequence: 0, last: false, body: $hi}}
  - {do: sub.read, of: s1, ok: {items: [{bytes: "6869"}]}}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 1, last: true, body: $hi}}
  - {join: one, ok: {bytes: "68696869"}}
  - {send: w, message: rpc.response, value: {call_id: $y, sequence: 1, last: false, body: {$bytes: ""}}}
  - {send: w, message: rpc.response, value: {call_id: $y, sequence: 2, last: true, body: {$bytes: ""}}}
  - {do: sub.read, of: s1, args: {n: 2}, ok: {items: [{bytes: ""}]}}
  - {do: sub.read, of: s1, ok: {ended: true}}
  - {do: rpc.stream, on: c1, as: s2, args: {route: $R/a}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: false, body: $hi}}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: false, body: $hi}}
  - {do: sub.read, of: s2, args: {n: 2}, ok: {items: [{bytes: "6869"}]}}
  - {do: sub.read, of: s2, err: RPC_INVALID_SEQUENCE}
  # Envelopes with a code of another domain, or of another form, are data.
  - each:
      in: ["010000138900000000", "020000177100000000", "0100000000"]
      var: data
      steps:
        - {start: rpc.call, on: c1, call: data, args: {route: $R/a}}
        - {expect: w, message: rpc.invoke, save: {x: call_id}}
        - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: {$hex: $data}}}
        - {join: data, ok: {bytes: $data}}
  - {do: rpc.call, on: c1, args: {route: $R/nobody}, err: RPC_ROUTE_NOT_REGISTERED}
  - {do: rpc.call, on: c1, args: {route: "$R/*"}, err: config.invalid}
  - count: {link: c1, dir: up, message: rpc.call, is: 7}
  - count: {link: c1, dir: up, message: rpc.cancel, is: 0}
