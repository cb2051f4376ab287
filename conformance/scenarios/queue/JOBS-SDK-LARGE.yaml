# yaml-language-server: $schema=../schema.json
id: JOBS-SDK-LARGE
title: a batch or commit that exceeds one record is uploaded, and stays atomic
proves: [T-44, Q-43, X-03]
refuses: [T-44]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue, kv, methods, transfer, workers]
small_bodies: "it tests a size limit"
budget_ms: 60000
vars:
  R: "queue://$REALM/a/b"
  K: "kv://$REALM/a/b"
  entry: {body: {$repeat: {text: x, times: 30000}}}
  file: {body: {$repeat: {text: y, times: 70000}}}
  hex: {$repeat: {text: "78", times: 30000}}
steps:
  - connect: c1
  - set: {many: {method: queue.send_many, values: {route: $R, key: k, entries: [$entry, $entry, $file, $entry, {body: z, headers: {k: v}}]}}}
  - {do: method.call, on: c1, args: $many, ok: {values: {duplicate: "false"}}, save: {first: values.first_id}}
  - count: {link: c1, dir: up, message: queue.enqueue_batch, where: {entries: [], upload: {$any: true}}, is: 1}
  - {do: method.call, on: c1, args: $many, ok: {values: {first_id: $first, duplicate: "true"}}}
  - each:
      in: [{message: $first, bytes: $hex}, {bytes: $hex}, {bytes: {$repeat: {text: "79", times: 70000}}}]
      var: item
      steps: [{do: queue.receive, on: c1, args: {selector: $R}, ok: {items: [$item]}}]
  - {do: queue.receive, on: c1, args: {selector: $R, count: 9}, ok: {items: [{bytes: $hex}, {bytes: "7a", headers: {k: v}}]}}
  # Many small entries.
  - set: {small: {body: {$repeat: {text: x, times: 100}}}}
  - do: method.call
    on: c1
    args: {method: queue.send_many, values: {route: "${R}2", entries: {$list: {times: $bound.queue_batch_max, var: i, value: $small}}}}
  - mark: limit
  - do: method.call
    on: c1
    args: {method: queue.send_many, values: {route: "${R}2", entries: {$list: {times: {$sum: [$bound.queue_batch_max, 1]}, var: i, value: $small}}}}
    err: config.invalid
  - count: {link: c1, dir: up, message: attachment.create, since: limit, is: 0}
  # A rejected commit names its part and changes nothing.
  - set:
      put: {kind: put, route: $K, key: "0a", bytes: $hex}
      append: {kind: append, route: "stream://$REALM/a/b", bytes: $hex}
      send: {kind: send, route: "${R}3", bytes: $hex}
  - do: commit.apply
    on: c1
    args: {parts: [$put, $append, $send, {kind: check, route: $K, key: "0b", version: 7}]}
    err: {code: KV_VERSION_CONFLICT, part: 3}
  - {do: commit.apply, on: c1, args: {message: $first, parts: [$put, $append, $send]}, ok: {results: [{$min: 1}, 0, {$min: 1}]}}
  - {do: kv.get, on: c1, args: {route: $K, key: "0a"}, ok: {bytes: $hex}}
  - {do: queue.receive, on: c1, args: {selector: "${R}3", count: 9}, ok: {items: [{bytes: $hex}]}}
