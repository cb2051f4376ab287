# yaml-language-server: $schema=../schema.json
id: KV-SDK-LINE
title: parked writers leave the request window to the transaction that they wait for, and are served in order
proves: [K-36, W-57]
refuses: [K-36]
subject: client
time: virtual
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - {connect: c1, args: {in_flight: 2}}
  - {start: kv.run, on: c1, as: writer, call: holding, args: {route: $R}}
  - event: {of: writer, ev: kv.body}
  - each:
      in: ["01", "02", "03"]
      var: n
      steps: [{start: kv.put, on: c1, call: "put$n", args: {route: $R, key: "0a", bytes: $n}}, {settle: all}]
  - each:
      in: [second, third]
      var: name
      steps: [{start: kv.run, on: c1, as: $name, call: $name, args: {route: $R}}, {settle: all}]
  - each:
      in: ["04", "05"]
      var: n
      steps:
        - {start: commit.apply, on: c1, call: "commit$n", args: {parts: [{kind: put, route: $R, key: $n}]}}
        - settle: all
  - count: {link: c1, dir: down, message: session.parked, is: 7}
  - {do: kv.put, on: c1, args: {route: "kv://$REALM/a/other", key: "0a"}}
  - {do: kv.put, of: writer, args: {key: "0a", bytes: "00"}}
  - {do: kv.get, of: writer, args: {key: "0a"}, ok: {bytes: "00"}}
  - {do: kv.finish, of: writer}
  - each: {in: [holding, put01, put02, put03], var: name, steps: [{join: $name}]}
  - each:
      in: [second, third]
      var: name
      steps:
        - event: {of: $name, ev: kv.body}
        - {do: kv.get, of: $name, args: {key: "0a"}, ok: {bytes: "03"}}
        - {do: kv.finish, of: $name}
        - join: $name
  - each: {in: [commit04, commit05], var: name, steps: [{join: $name}]}
  - count: {link: c1, dir: up, message: kv.write, is: 4}
  # A writer that is not parked counts until its reply, and the parked ones have freed their slots only once.
  - mark: counted
  - hold_alone: {link: c1, dir: down, message: kv.write, times: 0, as: replies}
  - each:
      in: ["06", "07", "08"]
      var: n
      steps: [{start: kv.put, on: c1, call: "put$n", args: {route: "kv://$REALM/a/r$n", key: "0a"}}, {settle: all}]
  - count: {link: c1, dir: up, message: kv.write, since: counted, is: 2}
  - lift: replies
  - each: {in: [put06, put07, put08], var: name, steps: [{join: $name}]}
