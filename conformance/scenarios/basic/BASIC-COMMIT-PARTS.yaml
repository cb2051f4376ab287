# yaml-language-server: $schema=../schema.json
id: BASIC-COMMIT-PARTS
title: a commit writes a key, a record and a job together, or names its rejected part and writes nothing
proves: [X-20, X-21, X-22]
refuses: [X-22]
codes: [KV_KEY_EXISTS]
subject: client
time: real
first_level: commit
needs: [kv, queue, stream]
budget_ms: 30000
vars: {K: "kv://$REALM/a/b", S: "stream://$REALM/a/b", Q: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - peer: p
  - set: {parts: [{kind: send, route: $Q, bytes: "61"}, {kind: insert, route: $K, key: "0a", bytes: "01"}, {kind: append, route: $S, bytes: "02"}]}
  - {do: commit.apply, on: c1, args: {parts: $parts}, ok: {results: [{$min: 1}, {$min: 1}, 0]}, save: {job: results.0, version: results.1}}
  - {do: commit.apply, on: c1, args: {parts: $parts}, err: {code: KV_KEY_EXISTS, part: 1}}
  - {do: queue.peek, on: p, args: {route: $Q}, ok: {messages: [{id: $job, body: a}]}}
  - {do: kv.get_entry, on: c1, args: {route: $K, key: "0a"}, ok: {bytes: "01", version: $version}}
  - {do: stream.last, on: c1, args: {route: $S}, ok: {offset: 0, bytes: "02"}}
