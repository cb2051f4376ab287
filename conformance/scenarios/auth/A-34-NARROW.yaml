# yaml-language-server: $schema=../schema.json
id: A-34-NARROW
title: a producer, a consumer, a caller and a worker each work with their narrow grant alone, also with large bodies
proves: [A-34]
refuses: [A-34]
codes: [QUEUE_UNAUTHORIZED, RPC_UNAUTHORIZED]
subject: client
time: virtual
transports: [tcp]
auth: [token]
auth_reason: it is about tokens
needs: [queue, rpc, transfer]
vars: {Q: "queue://$REALM/a/b", R: "rpc://$REALM/a", large: {$repeat: {text: "01020304050607", times: 18000}}}
steps:
  - {mint: front, permissions: ["queue://$REALM/**#send", "rpc://$REALM/**#call"]}
  - {mint: back, permissions: ["queue://$REALM/**#consume", "rpc://$REALM/**#serve"]}
  - {connect: c1, args: {token: $front}}
  - {connect: c2, args: {token: $back}}
  - {do: queue.send, on: c1, args: {route: $Q, bytes: $large}, save: {m: message}}
  - {do: queue.receive, on: c1, args: {selector: $Q}, err: QUEUE_UNAUTHORIZED}
  - {do: queue.send, on: c2, args: {route: $Q, bytes: "01"}, err: QUEUE_UNAUTHORIZED}
  - {do: queue.consume, on: c2, as: k, args: {selector: $Q}}
  - event: {of: k, ev: queue.message, where: {message: $m, bytes: $large}}
  - settle: all
  - advance: {s: 3}
  - await: {link: c2, dir: down, message: queue.keep, form: reply}
  - {do: queue.finish, of: k, args: {message: $m}}
  - {do: queue.drain, of: k}
  - await: {link: c2, dir: down, message: queue.settle, form: reply}
  - {do: rpc.serve, on: c1, as: denied, args: {selector: $R}, err: RPC_UNAUTHORIZED}
  - {do: rpc.serve, on: c2, as: w, args: {selector: $R}}
  - {do: rpc.call, on: c2, args: {route: $R}, err: RPC_UNAUTHORIZED}
  - {start: rpc.call, on: c1, call: call, args: {route: $R, bytes: $large}}
  - event: {of: w, ev: rpc.request, where: {request: 1, bytes: $large}}
  - {do: rpc.finish, of: w, args: {request: 1, bytes: $large}}
  - {join: call, ok: {bytes: $large}}
  - {do: rpc.drain, of: w}
