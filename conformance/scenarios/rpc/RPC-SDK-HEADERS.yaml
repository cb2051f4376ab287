# yaml-language-server: $schema=../schema.json
id: RPC-SDK-HEADERS
title: a handler gets the headers of its call
proves: [P-47]
refuses: [P-47]
transports: [tcp]
subject: client
time: virtual
needs: [rpc, workers, transfer, stream_control]
small_bodies: "it tests a size limit"
vars:
  R: "rpc://$REALM/a"
  nearly_full: {$repeat: {text: "00", times: 65000}}
  long: {$repeat: {text: x, times: 5000}}
steps:
  - connect: c1
  - {connect: c2, args: {headers: {trace: hook}}}
  - {do: rpc.serve, on: c1, as: w, args: {selector: $R}}
  - each:
      in:
        - {n: 1, on: c1, args: {route: $R}, request: {headers: {$len: 0}}}
        - {n: 2, on: c1, args: {route: $R, headers: {k: v}}, request: {headers: {$exact: true, k: v}}}
        - {n: 3, on: c2, args: {route: $R, headers: {k: v}}, request: {headers: {$exact: true, k: v, trace: hook}}}
        - {n: 4, on: c2, args: {route: $R, headers: {trace: own}}, request: {headers: {$exact: true, trace: own}}}
        # This body fits a record only without its headers.
        - {n: 5, on: c1, args: {route: $R, bytes: $nearly_full, headers: {k: $long}}, request: {bytes: $nearly_full, headers: {k: $long}}}
      var: row
      steps:
        - {start: rpc.call, on: $row.on, args: $row.args, call: calling}
        - event: {of: w, ev: rpc.request, next: true, where: $row.request}
        - {do: rpc.finish, of: w, args: {request: $row.n, bytes: "01"}}
        - {join: calling, ok: {bytes: "01"}}
  - {do: rpc.stream, on: c1, as: s, args: {route: $R, headers: {k: streamed}}}
  - {start: sub.read, of: s, call: reading}
  - event: {of: w, ev: rpc.request, next: true, where: {headers: {k: streamed}}}
  - {do: rpc.finish, of: w, args: {request: 6, bytes: "01"}}
  - join: reading
  - {do: rpc.call, on: c1, args: {route: $R, headers: {a: $long, b: $long}}, err: config.invalid}
