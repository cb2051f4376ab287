# yaml-language-server: $schema=../schema.json
id: RPC-NOT-ANNOUNCED
title: without a hello there is no cancellation and no extension
refuses: [W-05]
time: virtual
broker: {settings: {hello: off}}
labels: [off]
codes: [RPC_BACKEND_ERROR, RPC_INVALID_SUBSCRIPTION_PATTERN]
subject: broker
vars: {R: "rpc://$REALM", hi: {$bytes: hi}, A: {$bytes: AAAAAAAAAAAAAAAA}}
steps:
  - {peer: p, handshake: false}
  - {do: rpc.subscribe_worker, on: p, args: {pattern: "$R/a", max_concurrent: 1, ext: {cancellation: true}}, err: RPC_INVALID_SUBSCRIPTION_PATTERN}
  - {send: p, message: rpc.call, value: {call_id: $A, route: "$R/a", body: $hi, ext: {budget: 1}}}
  - {expect: p, message: rpc.response, where: {call_id: $A, sequence: 0, code: RPC_BACKEND_ERROR}}
  - {send: p, message: rpc.cancel, value: {note: {$variant: give_up, call_id: $A, reason: 1}}}
  - {closed: p, reason: unsupported_message_type}
