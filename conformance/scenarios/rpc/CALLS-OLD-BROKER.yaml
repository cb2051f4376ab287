# yaml-language-server: $schema=../schema.json
id: CALLS-OLD-BROKER
title: a broker without cancellation is not called
refuses: [P-40]
subject: client
time: virtual
needs: [rpc]
vars: {R: "rpc://$REALM"}
steps:
  - {fake: f1, script: {hello: {capabilities: [correlation, lifecycle, live_inventory]}}}
  - {link: c1, to: f1}
  - connect: c1
  - {do: rpc.call, on: c1, args: {route: $R/a}, err: conn.unsupported}
  - {do: rpc.serve, on: c1, as: w1, args: {selector: "$R/a", concurrency: 1}, err: conn.unsupported}
