# yaml-language-server: $schema=../schema.json
id: TELEMETRY-SDK
title: every SDK reports the same spans and metrics to OpenTelemetry
proves: [Q-77]
transports: [ws]   # the tcp cases also run over Unix sockets, which have no server.port
auth: [anonymous]
auth_reason: "telemetry does not depend on authentication"
subject: client
time: virtual
needs: [opentelemetry, queue, stream, notice, rpc, kv, lease, methods, levels]
small_bodies: "the transfer of a large body can add a span"
elsewhere: {go: "test:adapters, because the Go SDK's module must not depend on OpenTelemetry"}
budget_ms: 60000
vars:
  Q: "queue://$REALM/a/b"
  S: "stream://$REALM/a/b"
  N: "notice://$REALM/a/b"
  P: "rpc://$REALM/a"
  K: "kv://$REALM/a/b"
  L: "lease://$REALM/a/b"
  none: {$absent: true}
  ignored: {$exact: false}   # matches anything or nothing: only Rust has fitz.route, for its log lines
  root: "0000000000000000"
  buckets: [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10, 30, 60, 300]
  duration: {name: messaging.client.operation.duration, unit: s, description: Time of an operation., buckets: $buckets, value: 1}
  handled: {name: messaging.process.duration, unit: s, description: Time of a handler., buckets: $buckets, value: 1}
  sent: messaging.client.sent.messages
  consumed: messaging.client.consumed.messages
  other: {attributes: {messaging.destination.name: _OTHER}}
  system: {$exact: true, messaging.system: fitz}
steps:
  - {connect: c1, args: {opentelemetry: true}}
  - settle: all
  - do: telemetry.read   # Rust and .NET also trace the connect

  # Each send is one producer span. Its metrics have the span's attributes, except the count, and the route unless it is a queue's.
  - {do: outbox.open, on: c1, as: box, args: {route: "${Q}2", level: accepted}}
  - {do: stream.writer, on: c1, as: late, args: {route: "${S}2", offset: 7}}
  - set: {row: {op: queue.outbox, route: "${Q}2", queue: "${Q}2", name: "fitz.queue.outbox ${Q}2", batch: $none, messages: 1, failed: false, error: $none}}
  - routine: check_send
    steps:
      - settle: all
      - do: telemetry.read
        ok:
          spans:
            - name: $row.name
              kind: producer
              failed: $row.failed
              parent: $root
              links: []
              attributes: {$exact: true, messaging.system: fitz, messaging.operation.name: $row.op, messaging.operation.type: send, server.address: 127.0.0.1, server.port: {$min: 1}, error.type: $row.error,
                           messaging.destination.name: $row.route, messaging.batch.message_count: $row.batch, fitz.route: $ignored}
          metrics:
            $set:
              - name: $duration.name
                unit: s
                buckets: $buckets
                value: 1
                attributes: {$exact: true, messaging.system: fitz, messaging.operation.name: $row.op, messaging.operation.type: send, server.address: 127.0.0.1, server.port: {$min: 1}, error.type: $row.error,
                             messaging.destination.name: $row.queue}
              - name: $sent
                unit: "{message}"
                value: $row.messages
                attributes: {$exact: true, messaging.system: fitz, messaging.operation.name: $row.op, messaging.operation.type: send, server.address: 127.0.0.1, server.port: {$min: 1}, error.type: $row.error,
                             messaging.destination.name: $row.queue}
        save: {sender: spans.0.id}
  - {do: outbox.put, of: box}
  - run: check_send
  - each:
      in:
        - {do: notice.publish, args: {route: $N}, op: notice.publish, route: $N, queue: $none, name: fitz.notice.publish, batch: $none, messages: 1, failed: false, error: $none}
        - {do: stream.append, args: {route: $S, entries: [{}, {}, {}]}, op: stream.append, route: $S, queue: $none, name: fitz.stream.append, batch: 3, messages: 3, failed: false, error: $none}
        - {do: queue.send, args: {route: "${Q}2"}, op: queue.send, route: "${Q}2", queue: "${Q}2", name: "fitz.queue.send ${Q}2", batch: $none, messages: 1, failed: false, error: $none}
        - {do: method.call, args: {method: queue.submit, values: {route: "${Q}2", body: a}}, op: queue.submit, route: "${Q}2", queue: "${Q}2", name: "fitz.queue.submit ${Q}2", batch: $none, messages: 1, failed: false, error: $none}
      var: row
      steps: [{do: $row.do, on: c1, args: $row.args}, {run: check_send}]
  - set: {row: {op: stream.append, route: "${S}2", queue: $none, name: fitz.stream.append, batch: 2, messages: 2, failed: true, error: stream.concurrency_conflict}}
  - {do: stream.append, of: late, args: {entries: [{}, {}]}, err: stream.concurrency_conflict}
  - run: check_send
  - set: {row: {op: queue.send_many, route: $Q, queue: $Q, name: "fitz.queue.send_many $Q", batch: 2, messages: 2, failed: false, error: $none}}
  - {do: method.call, on: c1, args: {method: queue.send_many, values: {route: $Q, entries: [{body: a}, {body: b}]}}}
  - run: check_send

  # Waiting for an outbox's message does not count it again.
  - {do: outbox.wait, of: box, args: {number: 1, level: accepted}}
  - settle: all
  - {do: telemetry.read, ok: {metrics: [$duration]}}

  # A receive links to the sender of each job.
  - {do: queue.receive, on: c1, args: {selector: $Q, count: 9}, save: {a: items.0.message, b: items.1.message}}
  - settle: all
  - do: telemetry.read
    ok:
      spans:
        - {name: "fitz.queue.receive $Q", kind: client, parent: $root, links: [$sender, $sender], attributes: {messaging.operation.type: receive, messaging.batch.message_count: 2}}
      metrics: {$set: [$duration, {name: $consumed, unit: "{message}", value: 2, attributes: {messaging.operation.name: queue.receive, messaging.destination.name: $Q}}]}
  - {do: queue.complete, on: c1, args: {message: $a}}
  - {do: queue.retry, on: c1, args: {message: $b, reason: later, delay_ms: 1000}}
  - settle: all
  - do: telemetry.read
    ok:
      spans:
        - {name: "fitz.queue.complete $Q", kind: client, attributes: {messaging.operation.type: settle}}
        - {name: "fitz.queue.settle $Q", kind: client, attributes: {messaging.operation.type: settle}}
      metrics:
        - {name: $duration.name, unit: s, description: $duration.description, buckets: $buckets, value: 1, attributes: {messaging.destination.name: $Q}}
        - {name: $duration.name, unit: s, description: $duration.description, buckets: $buckets, value: 1, attributes: {messaging.destination.name: $Q}}

  # Each attempt of a job is its sender's child and links to it. It is counted once, and the consumer's polls not at all.
  - {do: queue.consume, on: c1, as: worker, args: {selector: $Q}}
  - each:
      in:
        - {attempt: 2, finish: {message: $b, fail: broken}, failed: true, error: {$re: "."}}   # the language's name for the error
        - {attempt: 3, finish: {message: $b}, failed: false, error: $none}
      var: row
      steps:
        - settle: all
        - repeat: {times: 5, steps: [{advance: {s: 1}}]}
        - event: {of: worker, ev: queue.message, where: {attempt: $row.attempt}}
        - {do: queue.finish, of: worker, args: $row.finish}
        - settle: all
        - do: telemetry.read
          ok:
            spans:
              - name: "fitz.queue.process $Q"
                kind: consumer
                failed: $row.failed
                parent: $sender
                links: [$sender]
                attributes: {$exact: true, messaging.system: fitz, messaging.operation.name: queue.process, messaging.operation.type: process, server.address: 127.0.0.1, server.port: {$min: 1}, error.type: $row.error,
                             messaging.destination.name: $Q, messaging.message.id: $b, messaging.fitz.message.attempt: $row.attempt, fitz.route: $ignored}
            metrics:
              $set:
                - {name: $handled.name, unit: s, description: $handled.description, buckets: $buckets, value: 1, attributes: {messaging.destination.name: $Q}}
                - name: $consumed
                  value: 1
                  attributes: {$exact: true, messaging.system: fitz, messaging.operation.name: queue.process, messaging.operation.type: process, server.address: 127.0.0.1, server.port: {$min: 1}, error.type: $row.error,
                               messaging.destination.name: $Q}
  - {do: queue.drain, of: worker}

  # A follower's polls make no spans, but its records are counted like a reader's.
  - {do: stream.read, on: c1, as: reader, args: {selector: $S}}
  - {do: sub.read, of: reader, args: {n: 3}}
  - settle: all
  - do: telemetry.read
    ok:
      spans: [{name: fitz.stream.read, kind: client, attributes: {messaging.operation.type: receive, messaging.destination.name: $S, messaging.batch.message_count: 3}}]
      metrics: {$set: [$duration, {name: $consumed, value: 3}]}
  - {do: stream.read, on: c1, as: follower, args: {selector: $S, follow: true}}
  - {do: sub.read, of: follower, args: {n: 3}}
  - {do: sub.close, of: follower}
  - settle: all
  - {do: telemetry.read, ok: {spans: [], metrics: [{name: $consumed, value: 3, attributes: {messaging.operation.name: stream.read}}]}}

  # Calls and other operations move no messages.
  - {do: rpc.serve, on: c1, as: server, args: {selector: $P}}
  - settle: all
  - {do: telemetry.read, ok: {spans: [{name: fitz.rpc.serve, kind: client}]}}
  - {start: rpc.call, on: c1, args: {route: $P}, call: calling}
  - event: {of: server, ev: rpc.request}
  - {do: rpc.finish, of: server, args: {request: 1, bytes: "01"}}
  - join: calling
  - settle: all
  - do: telemetry.read
    ok:
      spans:
        $set:
          - {name: fitz.rpc.call, kind: client, parent: $root, attributes: {messaging.operation.type: $none}}
          - {name: fitz.rpc.process, kind: server, parent: {$not: $root}, links: [], attributes: {messaging.destination.name: $P, messaging.message.id: $none}}
      metrics: {$set: [$duration, $handled]}
  - {do: rpc.close, of: server}
  - {do: kv.get, on: c1, args: {route: $K, key: "01"}}
  - settle: all
  - {do: telemetry.read, ok: {spans: [{name: fitz.kv.get, kind: client, attributes: {messaging.destination.name: $K}}], metrics: [$duration]}}

  # The counters of background events.
  - {do: notice.subscribe, on: c1, as: slow, args: {selector: $N, buffer: 1, paused: true}}
  - repeat: {times: 4, steps: [{do: notice.publish, on: c1, args: {route: $N}}]}
  - {do: notice.flush, on: c1}
  - {do: lease.acquire, on: c1, as: held, args: {route: $L, ttl_ms: 30000}}
  - settle: all
  - do: telemetry.read
  - {do: sub.read, of: slow, ok: {items: [{gap: {lost: 3}}]}}
  - {do: sub.close, of: slow}
  - repeat: {times: 12, steps: [{advance: {s: 1}}]}
  - cut: c1
  - event: {of: held, ev: lease.lost}
  - settle: all
  - advance: {s: 1}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - do: telemetry.read
    ok:
      spans: []
      metrics:
        $set:
          - {name: fitz.subscription.dropped, unit: "", value: 3, attributes: $system}
          - {name: fitz.lease.renewals, unit: "", value: 1, attributes: $system}
          - {name: fitz.lease.lost, unit: "", value: 1, attributes: $system}
          - {name: fitz.reconnects, unit: "", value: 1, attributes: $system}

  # Metrics name a limited number of routes, and never one that is too long. Spans name all.
  - {connect: c2, args: {opentelemetry: true}}
  - settle: all
  - do: telemetry.read
  - set: {long: {$repeat: {text: x, times: $bound.route_bytes_max}}}
  - {do: queue.send, on: c2, args: {route: "${Q}$long"}, err: config.invalid}
  - settle: all
  - {do: telemetry.read, ok: {metrics: [$other, $other]}}
  - repeat: {times: $bound.sdk_metric_routes_max, var: i, steps: [{do: queue.send, on: c2, args: {route: "${Q}-$i"}}]}
  - settle: all
  - {do: telemetry.read, ok: {metrics: {$not: {$contains: $other}}}}
  - each:
      in: [{route: "${Q}-more", named: _OTHER}, {route: "${Q}-1", named: "${Q}-1"}]
      var: row
      steps:
        - {do: queue.send, on: c2, args: {route: $row.route}}
        - settle: all
        - do: telemetry.read
          ok:
            spans: [{name: "fitz.queue.send ${row.route}", attributes: {messaging.destination.name: $row.route}}]
            metrics: [{attributes: {messaging.destination.name: $row.named}}, {attributes: {messaging.destination.name: $row.named}}]
