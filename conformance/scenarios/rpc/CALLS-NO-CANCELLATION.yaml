# yaml-language-server: $schema=../schema.json
id: CALLS-NO-CANCELLATION
title: a broker without cancellation is not called
refuses: [P-40]
subject: client
time: virtual
needs: [rpc]
vars: {R: "rpc://$REALM"}
steps:
  - {link: c1, hides: [rpc_cancellation]}
  - connect: c1
  - {do: rpc.call, on: c1, args: {route: $R/a}, err: conn.unsupported}
  - {do: rpc.serve, on: c1, as: w1, args: {selector: "$R/a", concurrency: 1}, err: conn.unsupported}
