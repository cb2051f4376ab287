# yaml-language-server: $schema=../schema.json
id: RPC-ROTATION
title: workers take turns whatever their patterns, within the credit of their first registration
proves: [P-04, P-05, P-06, P-07]
time: virtual
subject: broker
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}}
steps:
  - peer: p
  - each:
      in: [{w: w1, pattern: "$R/**"}, {w: w2, pattern: $R/a}, {w: w3, pattern: "$R/**"}]
      var: row
      steps: [{peer: $row.w}, {do: rpc.subscribe_worker, on: $row.w, args: {pattern: "$row.pattern", max_concurrent: 2}}, {do: rpc.subscribe_worker, on: $row.w, args: {pattern: "$row.pattern", max_concurrent: 9, ext: {cancellation: true}}}]
  - each:
      in: [w1, w2, w3, w1, w2, w3]
      var: w
      steps:
        - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi}}
        - {expect: $w, message: rpc.invoke, save: {x: call_id}, where: {call_id: $A}}
        - {send: $w, message: rpc.response, value: {call_id: $A, sequence: 0, last: true, body: $hi}}
        - {expect: p, message: rpc.response, where: {call_id: $A, last: true}}
  - repeat: {times: 8, var: i, steps: [{set: {id: {$bytes: "call-of-number-$i"}}}, {send: p, message: rpc.call, value: {call_id: $id, route: "$R/a", body: $hi}}]}
  - settle: all
  - each: {in: [w1, w2, w3], var: w, steps: [{count: {peer: $w, dir: down, message: rpc.invoke, is: 4}}]}
  - {expect: w2, message: rpc.invoke, save: {x: call_id}}
  - {send: w2, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: $hi}}
  - {expect: w2, message: rpc.invoke, save: {x: call_id}, where: {call_id: {$bytes: call-of-number-7}}}
  - settle: all
  - count: {peer: w2, dir: down, message: rpc.invoke, is: 5}
