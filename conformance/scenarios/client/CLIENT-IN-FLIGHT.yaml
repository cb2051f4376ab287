# yaml-language-server: $schema=../schema.json
id: CLIENT-IN-FLIGHT
title: every operation that is in flight at a drain or a GOAWAY gets its answer, and then the client stops at once
proves: [W-67, W-57, K-30, K-36, T-40]
transports: [tcp]
auth: [token]
auth_reason: only a client with a token sends every operation, including TICKET
subject: client
time: virtual
needs: [methods, lease, list, sub, notice, rpc, kv, kv_control, queue, stream, schedule, transfer, levels]
budget_ms: 300000 # it grows with the spec, and a busy machine delays each of its thousands of round trips
vars:
  # TestEveryOperationIsInFlightAtADrain requires each operation without a generated method to have steps or a reason.
  never_sent:
    - {operation: notice.unsubscribe_all, reason: SDKs end each subscription by its ID}
    - {operation: queue.closing, reason: "only a close sends it (Q-58)"}
    - {operation: queue.fail_step, reason: "only the scope of a flow sends it, inside a handler, for which a drain waits (Q-172)"}
    - {operation: queue.reserve, reason: "receive sends TAKE (Q-30)"}
    - {operation: queue.restart, reason: "only the scope of a flow sends it, inside a handler, for which a drain waits (Q-255)"}
    - {operation: queue.step_results, reason: "only the scope of a flow sends it, inside a handler, for which a drain waits (Q-259)"}
    - {operation: schedule.list, reason: "list sends LIST_V2"}
    - {operation: stream.begin, reason: "an append session opens with BEGIN_WAIT (S-60)"}
    - {operation: stream.read, reason: "read and follow send FETCH (S-61, S-62)"}
    - {operation: stream.subscribe, reason: "follow has no subscription (S-62)"}
    - {operation: stream.unsubscribe, reason: "follow has no subscription (S-62)"}
  case: {} # the current member of a list of cases
  cases: 0
  result: {}
  goaway: {grace_ms: 10000, code: 9202, reason: replaced}
  half: {$repeat: {text: "61", times: 40000}} # two of these do not fit one record
steps:
  # Each case has its own client, link and routes, all named $c after the operation and the stop.
  - routine: name
    steps:
      - set: {cases: {$sum: [$cases, 1]}, nth: 1}
      - set: {c: "${case.id}_$cases"}
      - set: {call: "call_$c", h: "handle_$c", K: "kv://$REALM/a/$c", Q: "queue://$REALM/a/$c", S: "stream://$REALM/a/$c"}
      - set: {L: "lease://$REALM/a/$c", N: "notice://$REALM/a/$c", P: "rpc://$REALM/a/$c"}
  - routine: connect
    steps:
      - run: name
      - connect: $c
  # For generated methods the link answers, so that the broker need not know the operation.
  - routine: connect_to_link
    steps:
      - run: name
      - {link: $c, announces: $capabilities}
      - connect: $c
      - drop: {link: $c, dir: up, message: $case.message, times: 0}
      - drop: {link: $c, dir: up, message: session.cancel, times: 0}
  - routine: hold
    steps:
      - hold_alone: {link: $c, dir: down, message: $case.answer, times: 0, as: "answer_$c"}

  # No time passes between a stop and its end, so a client that waits for a timeout or the grace period fails.
  - routine: begin_drain
    steps:
      - {start: client.drain, on: $c, call: "drain_$c"}
      - settle: all # or the answer could arrive before the drain has begun
  - routine: end_drain
    steps:
      - join: "drain_$c"
  - routine: begin_goaway
    steps:
      - {inject: $c, conn: 1, dir: down, message: session.goaway, value: $goaway}
      - event: {of: $c, ev: client.state, where: {state: {$oneof: [draining, closed]}}}
  - routine: end_goaway
    steps:
      - event: {of: $c, ev: client.state, where: {state: reconnecting}}
      - {do: client.close, on: $c}
  - routine: stop
    steps:
      - await: {link: $c, dir: up, message: $case.message, at: read, n: $nth, save_label: label}
      - each: {in: $case.notices, var: notice, steps: [{inject: $c, dir: down, message: $notice, value: {correlation_id: $label}}]}
      - run: "begin_$case.stop"
  - routine: stopped
    steps:
      - run: "end_$case.stop"
      - shut: $c # each listener slows down settling
  - routine: stop_and_stay
    steps:
      - check: {value: $case, is: {may_delay: true}}
      - run: stop
      - {do: client.status, on: $c, ok: {state: {$oneof: [ready, draining]}}}
  - routine: stop_and_answer
    steps:
      - run: stop_and_stay
      - lift: "answer_$c"
  - routine: stop_without_answer
    steps:
      - check: {value: $case, is: {may_be_abandoned: true}}
      - run: stop
      - run: stopped

  # Generated methods and subscriptions.
  - each:
      in: $awaited_calls
      var: case
      steps:
        - run: connect_to_link
        - {start: method.call, on: $c, call: $call, args: {method: $case.call.name, values: $case.call.values}}
        - run: stop_and_stay
        - {inject: $c, dir: down, message: $case.message, form: reply, label: $label, value: $case.call.exchanges.0.reply}
        - {join: $call, ok: {values: $case.call.result}}
        - run: stopped
  - each:
      in: $abandoned_calls
      var: case
      steps:
        - run: connect_to_link
        - {start: method.call, on: $c, call: $call, args: {method: $case.call.name, values: $case.call.values}}
        - run: stop_without_answer
        - {join: $call, err: {code: {$oneof: [conn.closed, conn.goaway]}}}
  - each:
      in: $subscriptions
      var: s
      steps:
        - each:
            in: $s.subscribe.in_flight
            var: case
            steps:
              - run: connect_to_link
              - answer: {link: $c, dir: up, message: $s.unsubscribe.message, value: {}, times: 0}
              - {start: $s.name, on: $c, as: $h, call: $call, args: {selector: $s.selector}}
              - run: stop_and_stay
              - {inject: $c, dir: down, message: $case.message, form: reply, label: $label, value: $s.registrations.0.reply}
              - join: $call
              - run: stopped
        - each:
            in: $s.unsubscribe.in_flight
            var: case
            steps:
              - run: connect_to_link
              - answer: {link: $c, dir: up, message: $s.subscribe.message, value: $s.registrations.0.reply}
              - {do: $s.name, on: $c, as: $h, args: {selector: $s.selector}}
              - {start: sub.close, of: $h, call: $call}
              - run: stop
              - run: stopped # without the reply
              - join: $call

  # Hand-written calls that are one request, and need no preparation.
  - each:
      in:
        - {cases: $in_flight.commit.apply, do: commit.apply, args: {parts: [{kind: put, route: "kv://$REALM/a/b", key: "0a"}]}}
        - {cases: $in_flight.commit.sync, do: client.sync, args: {level: accepted}}
        - {cases: $in_flight.kv.read, do: kv.get, args: {route: "kv://$REALM/a/b", key: "0a"}}
        - {cases: $in_flight.kv.write, do: kv.put, args: {route: "kv://$REALM/a/b", key: "0a"}}
        - {cases: $in_flight.kv.get_many, do: kv.get_many, args: {route: "kv://$REALM/a/b", keys: ["0a"]}}
        - {cases: $in_flight.queue.take, do: queue.receive, args: {selector: "queue://$REALM/a/b", wait_ms: 0}}
        - {cases: $in_flight.stream.append_batch, do: stream.append, args: {route: "stream://$REALM/a/b", entries: [{bytes: "0a"}]}}
        - {cases: $in_flight.stream.last, do: stream.last, args: {route: "stream://$REALM/a/b"}}
        - {cases: $in_flight.stream.get_metadata, do: stream.info, args: {route: "stream://$REALM/a/b"}}
      var: row
      steps:
        - each:
            in: $row.cases
            var: case
            steps:
              - run: connect
              - run: hold
              - {start: $row.do, on: $c, call: $call, args: $row.args}
              - run: stop_and_answer
              - join: $call
              - run: stopped

  # Registrations. A client need not wait for the reply to a request that only frees what ends with the session.
  - routine: stop_and_answer_if_it_stays
    steps:
      - run: stop
      - settle: all
      - lift: "answer_$c"
  - each:
      in:
        - {opens: $in_flight.kv.subscribe, closes: $in_flight.kv.unsubscribe, do: kv.watch, of: kv}
        - {opens: $in_flight.lease.subscribe, closes: $in_flight.lease.unsubscribe, do: sub.open, of: lease}
        - {opens: $in_flight.notice.subscribe, closes: $in_flight.notice.unsubscribe, do: notice.subscribe, of: notice}
        - {opens: $in_flight.queue.subscribe, closes: $in_flight.queue.unsubscribe, do: queue.subscribe, of: queue}
        - {opens: $in_flight.schedule.subscribe, closes: $in_flight.schedule.unsubscribe, do: schedule.subscribe, of: schedule}
      var: row
      steps:
        - each:
            in: $row.opens
            var: case
            steps:
              - run: connect
              - run: hold
              - {start: $row.do, on: $c, as: $h, call: $call, args: {selector: "${row.of}://$REALM/**"}}
              - run: stop_and_answer
              - join: $call
              - run: stopped
        - each:
            in: $row.closes
            var: case
            steps:
              - run: connect
              - {do: $row.do, on: $c, as: $h, args: {selector: "${row.of}://$REALM/**"}}
              - run: hold
              - {start: sub.close, of: $h, call: $call}
              - run: stop_and_answer_if_it_stays
              - join: $call
              - run: stopped

  # Transactions.
  - routine: open_transaction
    steps:
      - run: connect
      - {start: kv.run, on: $c, as: $h, call: "run_$c", args: {route: $K}}
      - event: {of: $h, ev: kv.body}
      - run: hold
  - each:
      in: [{cases: $in_flight.kv.begin, read_only: true}, {cases: $in_flight.kv.begin_wait, read_only: false}]
      var: row
      steps:
        - each:
            in: $row.cases
            var: case
            steps:
              - run: connect
              - run: hold
              - {start: kv.run, on: $c, as: $h, call: $call, args: {route: $K, read_only: $row.read_only}}
              - run: stop_and_answer
              - event: {of: $h, ev: kv.body}
              - {do: kv.finish, of: $h}
              - join: $call
              - run: stopped
  - each:
      in:
        - {cases: $in_flight.kv.get, args: {key: "0a"}}
        - {cases: $in_flight.kv.put, args: {key: "0a"}}
        - {cases: $in_flight.kv.insert, args: {key: "0a"}}
        - {cases: $in_flight.kv.delete, args: {key: "0a"}}
        - {cases: $in_flight.kv.delete_range, args: {start: "0a", end: "0b"}}
        - {cases: $in_flight.kv.scan, args: {prefix: "0a"}}
      var: row
      steps:
        - each:
            in: $row.cases
            var: case
            steps:
              - run: open_transaction
              - {start: $case.message, of: $h, call: $call, args: $row.args}
              - run: stop_and_answer
              - join: $call
              - {do: kv.finish, of: $h}
              - join: "run_$c"
              - run: stopped
  - each:
      in: $in_flight.kv.commit
      var: case
      steps:
        - run: open_transaction
        - {do: kv.put, of: $h, args: {key: "0a"}}
        - {do: kv.finish, of: $h}
        - run: stop_and_answer
        - join: "run_$c"
        - run: stopped
  - each:
      in: $in_flight.kv.rollback
      var: case
      steps:
        - run: open_transaction
        - {do: kv.finish, of: $h, args: {fail: undone}}
        - run: stop_and_answer_if_it_stays
        - {join: "run_$c", err: {message: {$contains: undone}}}
        - run: stopped

  # Append sessions.
  - each:
      in: [$in_flight.stream.begin_wait, $in_flight.stream.append, $in_flight.stream.commit]
      var: list
      steps:
        - each:
            in: $list
            var: case
            steps:
              - run: connect
              - run: hold
              - {start: stream.append, on: $c, call: $call, args: {route: $S, entries: [{bytes: $half}, {bytes: $half}]}}
              - run: stop_and_answer
              - {join: $call, ok: {offset: 0}}
              - run: stopped
  - each:
      in: $in_flight.stream.rollback
      var: case
      steps:
        - run: connect
        - {do: stream.writer, on: $c, as: $h, args: {route: $S, offset: 7}}
        - run: hold
        - {start: stream.append, of: $h, call: $call, args: {entries: [{bytes: $half}, {bytes: $half}]}}
        - run: stop_and_answer_if_it_stays
        - {join: $call, err: STREAM_CONCURRENCY_CONFLICT}
        - run: stopped

  # Readers, and long polls that wait.
  - each:
      in: $in_flight.stream.fetch
      var: case
      steps:
        - run: connect
        - {do: stream.append, on: $c, args: {route: $S, entries: [{bytes: "0a"}]}}
        - run: hold
        - {do: stream.read, on: $c, as: $h, args: {selector: $S}}
        - {start: sub.read, of: $h, call: $call}
        - run: stop_and_answer
        - {join: $call, ok: {items: [{bytes: "0a"}]}}
        - run: stopped
        - run: connect
        - run: hold
        - {do: stream.read, on: $c, as: $h, args: {selector: $S, follow: true}}
        - {start: sub.read, of: $h, call: $call}
        - run: stop_without_answer
        - {join: $call, err: {code: sub.lost, reason: client_closed}}
  - each:
      in: $in_flight.kv.changes
      var: case
      steps:
        - run: connect
        - {do: kv.watch_prefix, on: $c, as: $h, args: {route: $K}}
        - {do: sub.read, of: $h}
        - {start: sub.read, of: $h, call: $call}
        - set: {nth: 2}
        - run: stop_without_answer
        - {join: $call, err: {code: sub.lost, reason: client_closed}}
  - each:
      in: $in_flight.queue.take
      var: case
      steps:
        - run: connect
        - {start: queue.receive, on: $c, call: $call, args: {selector: $Q, wait_ms: 5000}}
        - run: stop_without_answer
        - {join: $call, err: {code: {$oneof: [conn.closed, conn.goaway]}}}
  - each:
      in: $in_flight.lease.list
      var: case
      steps:
        - run: connect
        - run: hold
        - {do: list.open, on: $c, as: $h, args: {selector: $L}}
        - {start: list.next_page, of: $h, call: $call}
        - run: stop_and_answer
        - {join: $call, ok: {items: []}}
        - run: stopped

  # Leases and held keys. A grant that lets the client stop may be lost before its caller sees it. The caller must get
  # it while another request keeps the client in the session.
  - routine: stop_and_grant
    steps:
      - run: stop_and_answer
      - {join: $call, any: true}
      - run: stopped
  - routine: stop_and_grant_early
    steps:
      - hold_alone: {link: $c, dir: down, message: lease.query, as: "later_$c"}
      - {start: lease.query, on: $c, call: "query_$c", args: {route: $L}}
      - await: {link: $c, dir: up, message: lease.query}
      - run: stop_and_answer
      - join: $call
      - lift: "later_$c"
      - join: "query_$c"
      - run: stopped
  - connect: holder
  - {do: lease.acquire, on: holder, as: taken_lease, args: {route: "lease://$REALM/a/taken", ttl_ms: 3600000}}
  - {do: kv.hold, on: holder, as: taken_key, args: {route: "kv://$REALM/a/taken", key: "0a", ttl_ms: 3600000}}
  - each:
      in: $in_flight.lease.acquire
      var: case
      steps:
        - run: connect
        - run: hold
        - {start: lease.acquire, on: $c, as: $h, call: $call, args: {route: $L, ttl_ms: 3000, wait_ms: 0}}
        - run: stop_and_grant
        - run: connect
        - run: hold
        - {start: lease.acquire, on: $c, as: $h, call: $call, args: {route: $L, ttl_ms: 3000, wait_ms: 0}}
        - run: stop_and_grant_early
        - run: connect
        - {start: lease.acquire, on: $c, as: $h, call: $call, args: {route: "lease://$REALM/a/taken", ttl_ms: 3000, wait_ms: 5000}}
        - run: stop_without_answer
        - {join: $call, err: {code: {$oneof: [conn.closed, conn.goaway]}}}
  - each:
      in: $in_flight.lease.renew
      var: case
      steps:
        - run: connect
        - {do: lease.acquire, on: $c, as: $h, args: {route: $L, ttl_ms: 3000}}
        - run: hold
        - advance: {ms: 1500, only: driver}
        - run: stop_without_answer
  - each:
      in: $in_flight.lease.release
      var: case
      steps:
        - run: connect
        - {do: lease.acquire, on: $c, as: $h, args: {route: $L, ttl_ms: 3000}}
        - run: hold
        - {start: lease.release, of: $h, call: $call}
        - run: stop_and_answer
        - join: $call
        - run: stopped
  - each:
      in: $in_flight.kv.hold
      var: case
      steps:
        - run: connect
        - run: hold
        - {start: kv.hold, on: $c, as: $h, call: $call, args: {route: $K, key: "0a", ttl_ms: 3000, wait_ms: 0}}
        - run: stop_and_grant
        - run: connect
        - run: hold
        - {start: kv.hold, on: $c, as: $h, call: $call, args: {route: $K, key: "0a", ttl_ms: 3000, wait_ms: 0}}
        - run: stop_and_grant_early
        - run: connect
        - {start: kv.hold, on: $c, as: $h, call: $call, args: {route: "kv://$REALM/a/taken", key: "0a", ttl_ms: 3000, wait_ms: 5000}}
        - run: stop_without_answer
        - {join: $call, err: {code: {$oneof: [conn.closed, conn.goaway]}}}
  - each:
      in: $in_flight.kv.extend
      var: case
      steps:
        - run: connect
        - {do: kv.hold, on: $c, as: $h, args: {route: $K, key: "0a", ttl_ms: 3000}}
        - run: hold
        - advance: {ms: 1500, only: driver}
        - run: stop_without_answer
  - each:
      in: $in_flight.kv.release
      var: case
      steps:
        - run: connect
        - {do: kv.hold, on: $c, as: $h, args: {route: $K, key: "0a", ttl_ms: 3000}}
        - run: hold
        - {start: kv.release, of: $h, call: $call}
        - run: stop_and_answer
        - join: $call
        - run: stopped

  # Queue messages.
  - each:
      in: $in_flight.queue.extend
      var: case
      steps:
        - run: connect
        - {do: queue.send, on: $c, args: {route: $Q}, save: {m: message}}
        - {do: queue.receive, on: $c, args: {selector: $Q}, ok: {items: [{message: $m}]}}
        - run: hold
        - {start: queue.extend, call: $call, args: {message: $m, reservation_ms: 60000}}
        - run: stop_and_answer
        - join: $call
        - run: stopped
  - each:
      in: $in_flight.queue.complete
      var: case
      steps:
        - run: connect
        - {do: queue.send, on: $c, args: {route: $Q}, save: {m: message}}
        - {do: queue.receive, on: $c, args: {selector: $Q}, ok: {items: [{message: $m}]}}
        - run: hold
        - {start: queue.complete, call: $call, args: {message: $m}}
        - run: stop_and_answer
        - join: $call
        - run: stopped
  - each:
      in: $in_flight.queue.progress
      var: case
      steps:
        - run: connect
        - {do: queue.send, on: $c, args: {route: $Q}, save: {m: message}}
        - {do: queue.receive, on: $c, args: {selector: $Q}, ok: {items: [{message: $m}]}}
        - run: hold
        - {start: queue.progress, call: $call, args: {message: $m, text: half}}
        - run: stop_and_answer
        - join: $call
        - run: stopped
  - each:
      in: $in_flight.queue.settle
      var: case
      steps:
        - run: connect
        - {do: queue.send, on: $c, args: {route: $Q}, save: {m: message}}
        - {do: queue.receive, on: $c, args: {selector: $Q}, ok: {items: [{message: $m}]}}
        - run: hold
        - {start: queue.reject, call: $call, args: {message: $m, reason: bad}}
        - run: stop_and_answer
        - join: $call
        - run: stopped
        - run: connect
        - {do: queue.send, on: $c, args: {route: $Q}, save: {m: message}}
        - {do: queue.consume, on: $c, as: $h, args: {selector: $Q}}
        - event: {of: $h, ev: queue.message}
        - run: hold
        - {do: queue.finish, of: $h, args: {message: $m}}
        - run: stop_and_answer
        - run: stopped
  - each:
      in: $in_flight.queue.keep
      var: case
      steps:
        - run: connect
        - {do: queue.send, on: $c, args: {route: $Q}, save: {m: message}}
        - {do: queue.consume, on: $c, as: $h, args: {selector: $Q}}
        - event: {of: $h, ev: queue.message}
        - run: hold
        - advance: {s: 3, only: driver}
        - await: {link: $c, dir: down, message: queue.keep, at: read}
        - {do: queue.finish, of: $h, args: {message: $m}}
        - await: {link: $c, dir: down, message: queue.settle}
        - run: stop_without_answer

  # Notices and calls.
  - each:
      in: $in_flight.notice.publish
      var: case
      steps:
        - run: connect
        - hold_alone: {link: $c, dir: down, message: notice.unsubscribe, as: "answer_$c"} # the barrier answers it (N-12)
        - {do: notice.publish, on: $c, args: {route: $N}}
        - run: stop_and_answer
        - run: stopped
  - routine: serving_at_drain
    steps:
      - {join: $call, err: conn.closed} # a draining client starts no worker (P-46)
  - routine: serving_at_goaway
    steps:
      - join: $call
  - each:
      in: $in_flight.rpc.subscribe_worker
      var: case
      steps:
        - run: connect
        - run: hold
        - hold_alone: {link: $c, dir: down, message: rpc.unsubscribe_worker, as: "later_$c"} # it must not overtake
        - {start: rpc.serve, on: $c, as: $h, call: $call, args: {selector: $P}}
        - run: stop_and_answer
        - run: "serving_at_$case.stop" # while the client is still in the session, so that only the drain can explain it
        - lift: "later_$c"
        - run: stopped
  - each:
      in: $in_flight.rpc.unsubscribe_worker
      var: case
      steps:
        - run: connect
        - {do: rpc.serve, on: $c, as: $h, args: {selector: $P}}
        - run: hold
        - {start: rpc.drain, of: $h, call: $call}
        - run: stop_and_answer
        - join: $call
        - run: stopped
  - each:
      in: $in_flight.rpc.call
      var: case
      steps:
        - run: connect
        - {do: rpc.serve, on: holder, as: $h, args: {selector: $P}}
        - run: hold
        - {start: rpc.call, on: $c, call: $call, args: {route: $P}}
        - event: {of: $h, ev: rpc.request}
        - {do: rpc.finish, of: $h, args: {request: 1, bytes: "0a"}}
        - run: stop_and_answer
        - {join: $call, ok: {bytes: "0a"}}
        - run: stopped

  # Transfers. A broker that has not sent the GOAWAY itself would end a ticket with its session (T-52), so the links
  # replace the ticket with a JWT. The second session gets a GOAWAY too, and is left when its transfer has ended.
  - mint: second_jwt
  - routine: connect_with_two_jwts
    steps:
      - run: name
      - link: $c
      - edit: {link: $c, dir: up, message: session.connect, nth: 2, times: 0, set: {token: $second_jwt}}
      - connect: $c
      - run: hold
  - routine: transfer_at_drain
    steps:
      - run: stop_and_answer
      - {join: $call, ok: $result}
      - run: stopped
  - routine: transfer_at_goaway
    steps:
      - run: stop
      - {inject: $c, conn: 2, dir: down, message: session.goaway, value: $goaway}
      - pending: $call
      - lift: "answer_$c"
      - {join: $call, ok: $result}
      - advance: {ms: 1, only: driver}
      - eventually: {steps: [{broker_stats: b1, is: {sessions: 1}}]} # that of holder
      - run: stopped
  - each:
      in: [$in_flight.attachment.create, $in_flight.attachment.write]
      var: list
      steps:
        - each:
            in: $list
            var: case
            steps:
              - run: connect_with_two_jwts
              - {do: source.open, as: $h, args: {bytes: "0a"}}
              - {start: attachment.upload, on: $c, call: $call, args: {route: $Q, source: $h}}
              - set: {result: {attachment: {size: 1}}}
              - run: "transfer_at_$case.stop"
  - each:
      in: $in_flight.attachment.read
      var: case
      steps:
        - run: connect_with_two_jwts
        - {do: source.open, as: $h, args: {bytes: "0a"}}
        - {do: attachment.upload, on: $c, args: {route: $Q, source: $h}, save: {a: attachment}}
        - {start: attachment.download, on: $c, call: $call, args: {attachment: $a}}
        - set: {result: {bytes: "0a"}}
        - run: "transfer_at_$case.stop"
  - each:
      in: $in_flight.attachment.drop
      var: case
      steps:
        - run: connect_with_two_jwts
        - {do: source.open, as: $h, args: {zeros: 100000, hold: true}}
        - {start: attachment.upload, on: $c, call: $call, args: {route: $Q, source: $h}}
        - await: {link: $c, dir: down, message: attachment.write}
        - {do: source.end, of: $h, args: {fail: broken}}
        - run: stop_and_answer_if_it_stays
        - {join: $call, err: attachment.aborted}
        - run: stopped
  # After a GOAWAY the broker takes no connection, so the upload gets another ticket in the next session (T-53).
  - each:
      in: $in_flight.attachment.ticket
      var: case
      steps:
        - run: connect
        - run: hold
        - {do: source.open, as: $h, args: {bytes: "0a"}}
        - {start: attachment.upload, on: $c, call: $call, args: {route: $Q, source: $h}}
        - run: stop_and_answer_if_it_stays
        - repeat: {times: 4, steps: [{settle: all}, {advance: {ms: 250, only: driver}}]}
        - {join: $call, ok: {attachment: {size: 1}}}
        - run: stopped
