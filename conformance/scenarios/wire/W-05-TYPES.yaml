# yaml-language-server: $schema=../schema.json
id: W-05-TYPES
title: unassigned, reserved and foreign types end the session and nothing behind them is executed
refuses: [W-05, W-07]
subject: broker
time: real
labels: [on, off]
vars:
  R: "lease://$REALM/q/a"
  n: 0
steps:
  - each:
      # unassigned, to the client, reserved, of capabilities that are not announced
      in: ["00 0000", "06 0000", "c9 0000", "ff0194 0000", "ff00ff 0000", "ffffff 0000",
           "03 0008 0000000000000001", "04 0006 0001 00000000", "f3 0000", "f4 0000", "f6 0009 000000000000000100", "ff0199 0000",
           "fa 0000", "fe 0000", "ff01e0 0000", "ff01e1 0000", "ff01f3 0000", "ff03bb 0000",
           "79 0000", "7a 0000", "6f 0000", "ff026e 0000", "ff02c1 0000"]
      var: bytes
      steps:
        - set: {n: {$sum: [$n, 1]}}
        - peer: "p$n"
        - mark: "m$n"
        - send: "p$n"
          records: [{hex: $bytes}, {message: lease.query, value: {route: $R}}, {message: session.connect, value: {token: ""}}]
        - closed: "p$n"
          reason: unsupported_message_type
        - count: {peer: "p$n", dir: down, since: "m$n", is: 0}
