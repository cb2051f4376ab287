# yaml-language-server: $schema=../schema.json
id: KV-SDK-LINE
title: of the updates of a client that wait for one route only the first repeats its BEGIN
proves: [K-31]
codes: [KV_ISOLATION_CONFLICT]
subject: client
time: virtual
budget_ms: 30000
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - {connect: c1, args: {request_timeout_ms: 100}}
  - {start: kv.run, on: c1, as: writer, call: holding, args: {route: $R}}
  - event: {of: writer, ev: kv.body}
  - mark: waiting
  - each:
      in: [first, second, third, fourth, fifth]
      var: name
      steps: [{start: kv.put, on: c1, call: $name, args: {route: $R, key: "0a"}}, {settle: all}]
  - advance: {ms: 30}
  # One of each, and those of the first after delays of 1 to 2 ms, which double.
  - count: {link: c1, dir: up, message: kv.begin, since: waiting, min: 9, max: 10}
  - {do: kv.put, on: c1, args: {route: "kv://$REALM/a/other", key: "0a"}}
  - each: {in: [third, first], var: name, steps: [{cancel: $name}, {join: $name, cancelled: true}]}
  - {do: kv.finish, of: writer}
  - join: holding
  - advance: {ms: 40}
  - each: {in: [second, fourth, fifth], var: name, steps: [{join: $name}]}
  # The time in line counts.
  - {start: kv.run, on: c1, as: stuck, call: sticking, args: {route: $R}}
  - event: {of: stuck, ev: kv.body}
  - each: {in: [sixth, seventh], var: name, steps: [{start: kv.put, on: c1, call: $name, args: {route: $R, key: "0a"}}]}
  - settle: all
  - advance: {ms: 200}
  - each: {in: [sixth, seventh], var: name, steps: [{join: $name, err: {code: KV_ISOLATION_CONFLICT, outcome: rejected}}]}
  - {do: kv.finish, of: stuck}
  - join: sticking
