# yaml-language-server: $schema=../schema.json
id: RPC-SAME-ID
title: a worker never runs two calls under one id
proves: [P-10]
refuses: [P-10]
time: virtual
subject: broker
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}}
steps:
  - peer: p
  - peer: w
  - peer: q
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/a", max_concurrent: 9}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}}
  - {send: q, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi}}
  - {send: q, message: rpc.call, value: {call_id: $B, route: "$R/a", body: $hi}}
  - settle: all
  - count: {peer: w, dir: down, message: rpc.invoke, is: 1}
  - {send: w, message: rpc.response, value: {call_id: $A, sequence: 0, last: true, body: $hi}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}, where: {call_id: $A}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}, where: {call_id: $B}}
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/b", max_concurrent: 1, ext: {cancellation: true}}}
  - {send: p, message: rpc.call, value: {call_id: $B, route: "$R/b", body: $hi}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}, where: {call_id: {$not: $B}}}
  - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: $hi}}
  - {expect: p, message: rpc.response, where: {call_id: $B, last: true}}
  - count: {peer: q, dir: down, message: rpc.response, is: 0}
