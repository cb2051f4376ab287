# yaml-language-server: $schema=../schema.json
id: KV-SDK-OLD-BROKER
title: a client connects to a broker without the one-request messages, and the calls that need them say so
proves: [K-35, X-21]
refuses: [K-35, X-21]
transports: [tcp]
subject: client
time: virtual
needs: [kv]
small_bodies: "its broker has no transfers"
vars: {R: "kv://$REALM/a/b"}
steps:
  - fake: f1
    script: {hello: {capabilities: [correlation, lifecycle, live_inventory]}}
  - {link: c1, to: f1}
  - connect: c1
  - {start: kv.get, on: c1, call: reading, args: {route: $R, key: "0a"}}
  - settle: all
  - advance: {ms: 500, only: driver} # a read is retried
  - {join: reading, err: {code: conn.unsupported, message: {$names: one_request}}}
  - {do: kv.put, on: c1, args: {route: $R, key: "0a"}, err: conn.unsupported}
  - {do: kv.run, on: c1, as: t1, args: {route: $R}, err: conn.unsupported}
  - do: commit.apply
    on: c1
    args: {parts: [{kind: put, route: $R, key: "0a"}]}
    err: {code: conn.unsupported, message: {$names: commits}}
  - each: {in: [kv.read, kv.write, kv.begin, kv.begin_wait, commit.apply], var: name, steps: [{count: {link: c1, dir: up, message: $name, is: 0}}]}
