# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-HANDLER
title: a handler's result travels with its completion only, and many large ones fit their records
proves: [Q-75]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue, kv, workers]
small_bodies: "it tests results and options, whatever the body"
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: queue.configure, on: p, args: {route: $R, keep_finished: 60000, max_attempts: 1}}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: [{body: a}, {body: b}, {body: c}, {body: d}]}, save: {a: first_id}}
  - set: {b: {$sum: [$a, 1]}, c: {$sum: [$a, 2]}, d: {$sum: [$a, 3]}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - event: {of: k1, ev: queue.message, where: {message: $a, max_attempts: 1}}
  - {do: queue.progress, args: {message: $a, text: 40%}}
  - {do: queue.get, on: p, args: {route: $R, message_id: $a}, ok: {record: {progress: 40%}}}
  - {do: queue.set_result, args: {message: $a, bytes: "61"}}
  - {do: queue.finish, of: k1, args: {message: $a}}
  - event: {of: k1, ev: queue.message, where: {message: $b}}
  - {do: queue.set_result, args: {message: $b, bytes: "62"}}
  - {do: queue.complete, args: {message: $b}}
  - {do: queue.set_result, args: {message: $b, bytes: "0a"}, err: handle.stale}
  - {do: queue.progress, args: {message: $b, text: late}, err: handle.stale}
  - {do: queue.finish, of: k1, args: {message: $b}}
  - event: {of: k1, ev: queue.message, where: {message: $c}}
  - {do: queue.set_result, args: {message: $c, bytes: "63"}}
  - {do: commit.apply, on: c1, args: {message: $c}}
  - await: {link: c1, dir: up, message: commit.apply, where: {parts: [{$variant: complete, token: {$any: true}}]}}
  - {do: queue.finish, of: k1, args: {message: $c}}
  - event: {of: k1, ev: queue.message, where: {message: $d}}
  - {do: queue.set_result, args: {message: $d, bytes: "64"}}
  - {do: queue.finish, of: k1, args: {message: $d, fail: broken}}
  - {do: queue.drain, of: k1}
  - await: {link: c1, dir: up, message: queue.settle, where: {settlements: [{message_id: $d, outcome: retry, result: {$absent: true}}]}}
  - each:
      in: [{id: $a, state: completed, result: a}, {id: $b, state: completed, result: b}, {id: $c, state: completed, result: c}]
      var: record
      steps: [{do: queue.get, on: p, args: {route: $R, message_id: $record.id}, ok: {record: $record}}]
  # After a lost session, nine results of the largest size are ready together.
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: {$list: {times: 9, var: i, value: {body: x}}}}, save: {first: first_id}}
  - {do: queue.consume, on: c1, as: k2, args: {selector: $R, concurrency: 9}}
  - repeat: {times: 9, steps: [{event: {of: k2, ev: queue.message}}]}
  - {do: queue.configure, on: p, args: {route: $R, paused: true}}
  - drop: {link: c1, dir: up, message: queue.settle, times: 0, as: losing}
  - set: {ids: {$list: {times: 9, var: i, value: {$sum: [$first, $i, -1]}}}, largest: {$repeat: {text: "78", times: $bound.queue_result_bytes_max}}}
  - each:
      in: $ids
      var: id
      steps:
        - {do: queue.set_result, args: {message: $id, bytes: $largest}}
        - {do: queue.finish, of: k2, args: {message: $id}}
  - settle: all
  - lift: losing
  - reset: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - advance: {s: 2}
  - {do: queue.drain, of: k2}
  - each:
      in: $ids
      var: id
      steps:
        - do: queue.get
          on: p
          args: {route: $R, message_id: $id}
          ok: {record: {state: completed, result: {$len: $bound.queue_result_bytes_max}}}
