# yaml-language-server: $schema=../schema.json
id: RPC-FRAMES
title: a frame out of sequence ends its call; bad, foreign and late frames are dropped
proves: [P-07, P-09, P-39]
refuses: [P-08, P-09, P-39]
codes: [RPC_INVALID_SEQUENCE]
subject: broker
time: real
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}, B: {$bytes: BBBBBBBBBBBBBBBB}}
steps:
  - peer: p
  - peer: w
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/a", max_concurrent: 1}}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi}}
  - {send: p, message: rpc.call, value: {call_id: $B, route: "$R/a", body: $hi}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}}
  - {send: p, message: rpc.response, value: {call_id: $A, sequence: 0, last: true, body: $hi}}
  - {do: notice.unsubscribe, on: p, args: {subscription_id: 0}}
  - {send: w, message: rpc.response, value: {call_id: $B, sequence: 0, last: true, body: $hi}}
  # An unknown flag; a body that claims one byte more than the largest; an unknown kind; an unknown reason.
  - {send: w, hex: "ff012f 001d 41414141414141414141414141414141 0000000000000000 03 00000000"}
  - {send: w, hex: "ff012f 001d 41414141414141414141414141414141 0000000000000000 01 0000ffe3"}
  - {send: p, hex: "ff0130 0011 02 42424242424242424242424242424242"}
  - {send: p, hex: "ff0130 0012 01 42424242424242424242424242424242 03"}
  - {do: notice.unsubscribe, on: p, args: {subscription_id: 0}}
  - {send: w, message: rpc.response, value: {call_id: $A, sequence: 0, last: false, body: $hi}}
  - {send: w, message: rpc.response, value: {call_id: $A, sequence: 2, last: false, body: $hi}}
  - {do: notice.unsubscribe, on: w, args: {subscription_id: 0}}
  - {do: notice.unsubscribe, on: p, args: {subscription_id: 0}}
  - count: {peer: p, dir: down, message: rpc.response, is: 1, where: {call_id: $A, sequence: 0, code: RPC_INVALID_SEQUENCE}}
  - {expect: w, message: rpc.invoke, save: {x: call_id}, where: {call_id: $B}}
  - {send: w, message: rpc.response, value: {call_id: $A, sequence: 1, last: true, body: $hi}}
  - {send: w, message: rpc.response, value: {call_id: $B, sequence: 0, last: true, body: $hi}}
  - {send: w, message: rpc.response, value: {call_id: $B, sequence: 1, last: true, body: $hi}}
  - {do: notice.unsubscribe, on: w, args: {subscription_id: 0}}
  - {do: notice.unsubscribe, on: p, args: {subscription_id: 0}}
  - count: {peer: p, dir: down, message: rpc.response, is: 3}
  - count: {peer: p, dir: down, message: rpc.lifecycle, is: 0}
  - count: {peer: w, dir: down, message: rpc.response, is: 0}
