# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-RECEIVED
title: a received message has its limit, reports progress, and completes or commits with its last result
proves: [Q-75]
refuses: [Q-75]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue, kv]
small_bodies: "it tests results and options, whatever the body"
vars: {R: "queue://$REALM/a/b", K: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: queue.configure, on: p, args: {route: $R, keep_finished: 60000}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: a, max_attempts: 3}, save: {a: message_id}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: b}, save: {b: message_id}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: c, max_attempts: 7}, save: {c: message_id}}
  - do: queue.receive
    on: c1
    args: {selector: $R, count: 3}
    ok: {items: [{message: $a, max_attempts: 3}, {message: $b, max_attempts: 0}, {message: $c, max_attempts: 7}]}
  - await: {link: c1, dir: down, message: queue.take, save: {token: deliveries.2.token}}
  # The limit of progress counts bytes, and a longer text is cut between characters.
  - set: {longest: {$repeat: {text: x, times: {$sum: [$bound.queue_progress_bytes_max, -2]}}}}
  - {do: queue.progress, args: {message: $a, text: "${longest}é"}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: running, progress: "${longest}é"}}}
  - {do: queue.progress, args: {message: $a, text: "${longest}xé"}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {progress: "${longest}x"}}}
  - mark: local
  - {do: queue.set_result, args: {message: $a, bytes: "6e6f"}}
  - {do: queue.set_result, args: {message: $a, bytes: "6f6b"}}
  - count: {link: c1, dir: up, since: local, is: 0}
  - {do: queue.complete, args: {message: $a}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {state: completed, result: ok}}}
  - mark: settled
  - {do: queue.set_result, args: {message: $a, bytes: "0a"}, err: handle.stale}
  - {do: queue.progress, args: {message: $a, text: late}, err: handle.stale}
  - count: {link: c1, dir: up, since: settled, is: 0}
  # No other outcome carries a result, and the next delivery starts without one.
  - {do: queue.set_result, args: {message: $b, bytes: "6e6f"}}
  - {do: queue.retry, args: {message: $b, reason: again, delay_ms: 100}}
  - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{outcome: retry, result: {$absent: true}}]}}
  - advance: {ms: 150}
  - {do: queue.receive, on: c1, args: {selector: $R}, ok: {items: [{message: $b}]}}
  - {do: queue.complete, args: {message: $b}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $b}, ok: {record: {state: completed, result: ""}}}
  # A commit has the token and the result, which outlasts a rejected commit.
  - {do: queue.set_result, args: {message: $c, bytes: "6f6b"}}
  - {do: commit.apply, on: c1, args: {message: $c, parts: [{kind: check, route: $K, key: "0a", version: 7}]}, err: KV_VERSION_CONFLICT}
  - {do: commit.apply, on: c1, args: {message: $c, parts: [{kind: put, route: $K, key: "0a"}]}}
  - await: {link: c1, dir: up, message: commit.apply, where: {parts: [{$variant: put}, {$variant: complete, token: $token, result: ok}]}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $c}, ok: {record: {state: completed, result: ok}}}
  - {do: queue.set_result, args: {message: $c, bytes: "0a"}, err: handle.stale}
