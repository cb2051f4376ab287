# yaml-language-server: $schema=schema/admin.schema.json
# What the admin listener serves, by path, and the types of its answers. generated/docs/openapi.json and generated/go/adminapi are made of it.
# Types of fields: string, bool, u32, u64, seconds (a number, may have a fraction), list<T>, or the name of a type of this file. A field
# that is not optional is in every answer.
title: Fitz admin interface
doc: >-
  Health, metrics, status and listings of one broker process. Paths that change data or show its content always require
  the admin token. Responses contain no JWT, secret or fencing token, and only listings contain routes, patterns and
  owners. Every error has a failure object as its body, including an unknown path (404, path.unknown) and an unsupported
  method (405, method.invalid).
paths:
  healthz:
    path: /healthz
    open: true
    doc: 200 while the process runs, also while it drains.
    answers:
      - {status: 200, type: text, example: "ok\n", doc: The process runs.}
  readyz:
    path: /readyz
    open: true
    doc: 200 while the broker accepts new sessions, 503 during startup and once shutdown has begun.
    answers:
      - {status: 200, type: text, example: "ready\n", doc: The broker accepts new sessions.}
      - {status: 503, type: text, example: "draining\n", doc: The broker is starting or draining.}
  livez:
    path: /livez
    open: true
    doc: The same as /healthz, under the name that Kubernetes uses.
    answers:
      - {status: 200, type: text, example: "ok\n", doc: The process runs.}
  startupz:
    path: /startupz
    open: true
    doc: 503 until the broker has been ready once, then 200, also while it drains.
    answers:
      - {status: 200, type: text, example: "started\n", doc: The start is complete.}
      - {status: 503, type: text, example: "starting\n", doc: "The broker waits for a listen address or a key set, or opens the store."}
  metrics:
    path: /metrics
    doc: Metrics in the Prometheus text format.
    answers:
      - {status: 200, type: text, example: "# HELP fitz_lease_held Leases held.\n# TYPE fitz_lease_held gauge\nfitz_lease_held 3\n", doc: A snapshot of all metrics.}
  status:
    path: /v1/status
    doc: "The broker's identity, state and use of its limits, as JSON."
    answers:
      - status: 200
        type: status
        doc: A snapshot of the state.
        example:
          program: fitzd
          version: 0.1.0
          commit: 4f2a9c1d7e60
          spec_fingerprint: 0123456789abcdef
          lifetime: 6f1c2d3e4b5a69788796a5b4c3d2e1f0
          started_at: "2026-01-02T03:04:05.678Z"
          uptime_seconds: 86400.5
          state: ready
          listeners:
            - {name: tcp, transport: tcp, address: "127.0.0.1:4191", auth: anonymous, tls: false}
            - {name: admin, transport: admin, address: "127.0.0.1:4192", auth: anonymous, tls: false}
          sessions: {tcp: 12, websocket: 3, preauth: 1, paused: 0}
          leases: {held: 1200, waiters: 7, subscriptions: 40, snapshots: 1}
          families:
            - {family: 1, sessions: 14, held: 1200, waiters: 7, subscriptions: 40, charged_bytes: 260000}
          notices: {subscriptions: 9, jobs: 0, families: [{family: 1, subscriptions: 9, jobs: 0, charged_bytes: 9500}]}
          rpc: {workers: 2, free_credit: 29, waiting: 0, running: 3}
          storage: {kind: local, bytes: 52000000, files: 14, free_bytes: 80000000000, reserve_bytes: 1073741824, data_id: 4503599627370497}
          kv: {transactions: 2, subscriptions: 5}
          queue: {queues: 3, ready: 40, delayed: 2, reserved: 8, dead: 1, parked: 0, subscriptions: 0}
          stream: {resources: 6, append_sessions: 1, subscriptions: 2, retention: ["stream://acme/**=age=72h"]}
          schedule: {definitions: 4, subscriptions: 1}
          tenants:
            - {family: 1, connections: 15, storage_bytes: 31000000, storage_quota_bytes: 10737418240}
          bounds:
            - {name: connections_max, used: 16, limit: 10000}
            - {name: inbound_total_bytes_max, used: 4096, limit: 134217728}
  leases:
    path: /v1/leases
    doc: "A snapshot of a family's held leases that match a selector, as JSON. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The family (tenant) number, starting at 1."}
      - {name: selector, type: string, required: true, example: "lease://acme/**", doc: "What to list: lease://realm/area/resource with * for one segment and ** for any number."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. By default all items are streamed, which costs the broker no memory."}
    answers:
      - status: 200
        type: leases
        doc: "The leases, in unspecified order. Truncated JSON means that the listing is incomplete."
        example:
          leases:
            - {route: "lease://acme/renderers/1", owner_id: worker-7, holder_incarnation: "00f1e2d3c4b5a697", acquired_at: "2026-01-02T03:04:05.678Z", expires_in_seconds: 29, renewals: 2}
          truncated: false
      - {status: 400, type: failure, doc: The family or limit is not a positive number., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The inventory is unavailable. It is never reported as empty., example: {error: {code: inventory.unavailable, message: inventory unavailable}}}
  notice_subscriptions:
    path: /v1/notice/subscriptions
    doc: "Notice subscriptions in a family, as JSON. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The family (tenant) number, starting at 1."}
      - {name: pattern, type: string, required: true, example: "notice://acme/**", doc: "Lists the registrations whose pattern is contained in this one. notice://** contains all."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. By default all items are streamed."}
    answers:
      - status: 200
        type: notice_subscriptions
        doc: "The registrations, with a consistent view of each session. Truncated JSON means that the listing is incomplete."
        example:
          subscriptions:
            - {id: 7, pattern: "notice://acme/builds/**", session_incarnation: "00f1e2d3c4b5a697"}
          truncated: false
      - {status: 400, type: failure, doc: "The family or limit is not a positive number, or the pattern is invalid.", example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
  rpc_workers:
    path: /v1/rpc/workers
    doc: "RPC worker registrations in a family, as JSON. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The family (tenant) number, starting at 1."}
      - {name: pattern, type: string, required: true, example: "rpc://acme/**", doc: "Lists the registrations whose pattern is contained in this one. rpc://** contains all."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. By default all items are streamed."}
    answers:
      - status: 200
        type: rpc_workers
        doc: "The registrations, with a consistent view of each session. Truncated JSON means that the listing is incomplete."
        example:
          workers:
            - {pattern: "rpc://acme/builds/**", session_incarnation: "00f1e2d3c4b5a697", credit: 16, running: 3, cancellation: true}
          truncated: false
      - {status: 400, type: failure, doc: "The family or limit is not a positive number, or the pattern is invalid.", example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
  backup:
    path: /v1/backup
    guarded: true
    doc: One consistent copy of all durable data, for fitzd restore.
    answers:
      - {status: 200, type: binary, example: "fitz backup 1\n", doc: "The backup, followed by its checksum."}
      - {status: 503, type: failure, doc: "The store is not open or is not accepting writes, or the data is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  kv_routes:
    path: /v1/kv/routes
    doc: "A family's keyspaces with their sizes. This reads every matching keyspace. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The family (tenant) number, starting at 1."}
      - {name: selector, type: string, required: true, example: "kv://acme/**", doc: "The routes to list; * matches one segment and ** any number."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. By default all items are streamed."}
    answers:
      - status: 200
        type: kv_routes
        doc: "The items, ordered by route. Truncated JSON means that the listing is incomplete."
        example: {routes: [{route: "kv://acme/config/web", keys: 12, bytes: 3400}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open or is not accepting writes, or the data is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queues:
    path: /v1/queues
    doc: "Queues of a family with their backlog. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The family (tenant) number, starting at 1."}
      - {name: selector, type: string, required: true, example: "queue://acme/**", doc: "The routes to list; * matches one segment and ** any number."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. By default all items are streamed."}
    answers:
      - status: 200
        type: queues
        doc: "The items, ordered by route. Truncated JSON means that the listing is incomplete."
        example: {queues: [{route: "queue://acme/jobs/mail", ready: 40, delayed: 2, reserved: 8, dead: 1, oldest_seconds: 12.5}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  dead_letters:
    path: /v1/queues/dead
    guarded: true
    doc: "Dead letters with their bodies. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The family (tenant) number, starting at 1."}
      - {name: selector, type: string, required: true, example: "queue://acme/**", doc: "The routes to list; * matches one segment and ** any number."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. By default all items are streamed."}
    answers:
      - status: 200
        type: dead_letters
        doc: "The items, ordered by route. Truncated JSON means that the listing is incomplete."
        example: {messages: [{route: "queue://acme/jobs/mail", id: "7", attempts: 5, due_at: "2026-01-02T03:04:00.000Z", body: aGk=, reason: "mailbox is full", sent_at: "2026-01-02T03:04:00.000Z", headers: [{name: tenant, value: acme}]}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  dead_retry:
    path: /v1/queues/dead/retry
    guarded: true
    changes: true
    doc: "Requeues dead letters, resets their attempt counts and removes their expiry."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The family (tenant) number, starting at 1."}
      - {name: route, type: string, required: true, example: "queue://acme/jobs/mail", doc: "The queue."}
      - {name: ids, type: string, required: true, example: "7,9", doc: "Comma-separated message IDs, or all."}
    answers:
      - {status: 200, type: changed, doc: The change is synced to disk., example: {count: 3, bytes: 120}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  dead_drop:
    path: /v1/queues/dead/drop
    guarded: true
    changes: true
    doc: "Removes dead letters."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The family (tenant) number, starting at 1."}
      - {name: route, type: string, required: true, example: "queue://acme/jobs/mail", doc: "The queue."}
      - {name: ids, type: string, required: true, example: "7,9", doc: "Comma-separated message IDs, or all."}
    answers:
      - {status: 200, type: changed, doc: The change is synced to disk., example: {count: 3, bytes: 120}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_purge:
    path: /v1/queues/purge
    guarded: true
    changes: true
    doc: "Removes every message of a queue, reserved ones too."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The family (tenant) number, starting at 1."}
      - {name: route, type: string, required: true, example: "queue://acme/jobs/mail", doc: "The queue."}
    answers:
      - {status: 200, type: changed, doc: The change is synced to disk., example: {count: 3, bytes: 120}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  streams:
    path: /v1/streams
    doc: "Streams of a family with their offsets. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The family (tenant) number, starting at 1."}
      - {name: selector, type: string, required: true, example: "stream://acme/**", doc: "The routes to list; * matches one segment and ** any number."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. By default all items are streamed."}
    answers:
      - status: 200
        type: streams
        doc: "The items, ordered by route. Truncated JSON means that the listing is incomplete."
        example: {streams: [{route: "stream://acme/orders/created", first: 0, next: 900, bytes: 48000, oldest_seconds: 3600}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  stream_drop:
    path: /v1/streams/drop
    guarded: true
    changes: true
    doc: "Removes records from the front of streams."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The family (tenant) number, starting at 1."}
      - {name: selector, type: string, required: true, example: "stream://acme/**", doc: "The streams."}
      - {name: before, type: string, required: true, example: "100", doc: "A position, as from_offset of a READ with the selector, or a time in RFC 3339."}
      - {name: dry_run, type: string, example: "true", doc: "If true, nothing is removed, and the response counts what would be."}
    answers:
      - {status: 200, type: changed, doc: The change is synced to disk., example: {count: 3, bytes: 120}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open or is not accepting writes, or the data is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  schedules:
    path: /v1/schedules
    doc: "A family's schedules with their next and last run times. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The family (tenant) number, starting at 1."}
      - {name: selector, type: string, required: true, example: "schedule://acme/**", doc: "The routes to list; * matches one segment and ** any number."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. By default all items are streamed."}
    answers:
      - status: 200
        type: schedules
        doc: "The items, ordered by route. Truncated JSON means that the listing is incomplete."
        example: {schedules: [{route: "schedule://acme/ops/report/run", cron: "* * * * *", mode: broadcast, time_zone: UTC, misses: 0, next_at: "2026-01-02T03:04:00.000Z"}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  page:
    path: /
    open: true
    doc: The live page. Its files hold no data of the broker.
    answers:
      - {status: 200, type: html, example: "<!doctype html>\n", doc: The document.}
  page_script:
    path: /page.js
    open: true
    doc: Script of the live page, with the TypeScript SDK.
    answers:
      - {status: 200, type: javascript, example: "// Code generated", doc: The script.}
  page_style:
    path: /page.css
    open: true
    doc: Style sheet of the live page.
    answers:
      - {status: 200, type: css, example: ":root {", doc: The style sheet.}
  page_icon:
    path: /icon.svg
    open: true
    doc: Icon of the live page.
    answers:
      - {status: 200, type: svg, example: "<svg", doc: The icon.}
  page_access:
    path: /v1/page
    doc: The connection settings of the live page.
    answers:
      - {status: 200, type: page_access, doc: It does not change while the broker runs., example: {auth: anonymous, anonymous_family: 1}}
  page_session:
    path: /ws
    doc: >-
      The live page's WebSocket: a read-only session that authenticates like the WebSocket listeners. A foreign Origin
      header is rejected (403, origin.invalid). A browser cannot send the admin token in a header, so it offers two
      subprotocols, bearer and the token in unpadded base64url; the broker selects the first.
    answers:
      - {status: 101, type: empty, example: "", doc: The connection is upgraded to a session.}
      - {status: 400, type: text, example: "WebSocket protocol violation\n", doc: The request is not a WebSocket handshake.}
      - {status: 503, type: failure, doc: "The broker is not ready, is at connections_max, or offers no session to the page.", example: {error: {code: session.unavailable, message: the broker is not accepting new sessions}}}

refusals:                           # what every path may answer before it is looked at, one with token: true only a path that is not open
  - {status: 401, token: true, type: failure, doc: "The admin token is missing or wrong. It is required if one is configured, and always on some paths.", example: {error: {code: token.invalid, message: the admin token is missing or wrong}}}
  - {status: 403, type: failure, doc: "The Host header does not name this machine and port. Only loopback listeners check this.", example: {error: {code: host.invalid, message: the Host header must name this machine}}}

types:
  status:
    doc: State of a broker.
    fields:
      - {name: program, type: string, doc: Name of the program.}
      - {name: version, type: string, doc: Version of the specification that it was built from.}
      - {name: commit, type: string, doc: Commit of the build.}
      - {name: spec_fingerprint, type: string, pattern: "^[0-9a-f]{16}$", doc: Fingerprint of the specification.}
      - {name: lifetime, type: string, pattern: "^[0-9a-f]{32}$", doc: "Id of this lifetime of the broker, as clients get it in SERVER_HELLO."}
      - {name: started_at, type: string, pattern: "^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]+Z$", doc: "Wall clock of the broker at its start, RFC 3339."}
      - {name: uptime_seconds, type: seconds, doc: Time since the start.}
      - {name: state, type: string, values: [starting, ready, draining], doc: "starting until startup is complete, ready while new sessions are accepted, draining once shutdown has begun."}
      - {name: listeners, type: list<listener>, doc: Every open address.}
      - {name: sessions, type: sessions, doc: Connections of clients.}
      - {name: leases, type: counts, doc: Totals over all families.}
      - {name: families, type: list<family>, doc: "Families that have used leases, by their number."}
      - {name: notices, type: notices, doc: Notice totals.}
      - {name: rpc, type: rpc, doc: RPC totals.}
      - {name: storage, type: storage, doc: The store.}
      - {name: kv, type: kv_status, doc: That domain's totals.}
      - {name: queue, type: queue_status, doc: That domain's totals.}
      - {name: stream, type: stream_status, doc: That domain's totals.}
      - {name: schedule, type: schedule_status, doc: That domain's totals.}
      - {name: tenants, type: list<tenant>, doc: "Every configured family, by its number."}
      - {name: bounds, type: list<bound_use>, doc: The process's limits and their current use.}
  listener:
    doc: One open address.
    fields:
      - {name: name, type: string, doc: Name in the configuration.}
      - {name: transport, type: string, values: [tcp, websocket, admin], doc: Its transport.}
      - {name: address, type: string, doc: Address that it is bound to.}
      - {name: auth, type: string, values: [anonymous, token], doc: Whether clients must present a token.}
      - {name: tls, type: bool, doc: Whether it uses TLS.}
  sessions:
    doc: Connections of clients.
    fields:
      - {name: tcp, type: u64, doc: Sessions over TCP.}
      - {name: websocket, type: u64, doc: Sessions over WebSocket.}
      - {name: preauth, type: u64, doc: Connections without a complete first record.}
      - {name: paused, type: u64, doc: Sessions that are not being read because their replies are backed up.}
  counts:
    doc: Totals of the families.
    fields:
      - {name: held, type: u64, doc: Leases held.}
      - {name: waiters, type: u64, doc: Requests waiting for a lease.}
      - {name: subscriptions, type: u64, doc: Registrations for notifications.}
      - {name: snapshots, type: u64, doc: Snapshots kept for listings that are not finished.}
  family:
    doc: What one family holds.
    fields:
      - {name: family, type: u32, doc: Its number.}
      - {name: sessions, type: u64, doc: "Sessions with a lease, a waiter or a registration."}
      - {name: held, type: u64, doc: Leases held.}
      - {name: waiters, type: u64, doc: Requests waiting for a lease.}
      - {name: subscriptions, type: u64, doc: Registrations for notifications.}
      - {name: charged_bytes, type: u64, doc: Bytes that count for lease_family_bytes_max.}
  tenant:
    doc: What one family uses of the broker.
    fields:
      - {name: family, type: u32, doc: Its number.}
      - {name: connections, type: u64, doc: "Its connections and retained sessions, which count for connections_max."}
      - {name: storage_bytes, type: u64, doc: "Space that its data takes. On disk this is an estimate."}
      - {name: storage_quota_bytes, type: u64, doc: "Its storage_quota, or 0 if it has none."}
      - {name: storage_problem, type: string, optional: true, doc: "Why this family cannot add data: its quota, or space that is reserved for other families."}
  bound_use:
    doc: One limit of the process.
    fields:
      - {name: name, type: string, doc: Name of the setting.}
      - {name: used, type: u64, doc: How much is in use.}
      - {name: limit, type: u64, doc: Value of the setting.}
  leases:
    doc: A listing.
    fields:
      - {name: leases, type: list<lease>, doc: The leases.}
      - {name: truncated, type: bool, doc: Whether there are more than the limit.}
  lease:
    doc: "One held lease. The fencing token is omitted, because observing grants no rights."
    fields:
      - {name: route, type: string, doc: Concrete route.}
      - {name: owner_id, type: string, doc: The owner id chosen by the application.}
      - {name: holder_incarnation, type: string, pattern: "^[0-9a-f]{16}$", doc: "Equal for all leases of one live session, in hexadecimal because some JSON readers cannot represent 64-bit numbers."}
      - {name: acquired_at, type: string, pattern: "^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]+Z$", doc: "Wall clock of the broker at the grant, RFC 3339."}
      - {name: expires_in_seconds, type: u64, doc: Whole seconds left.}
      - {name: renewals, type: u32, doc: Number of renewals.}
  notices:
    doc: Notice totals.
    fields:
      - {name: subscriptions, type: u64, doc: Registrations in all families.}
      - {name: jobs, type: u64, doc: Unfinished publishes in all families.}
      - {name: families, type: list<notice_family>, doc: "Families that have used notices, by their number."}
  notice_family:
    doc: What one family holds in the notice domain.
    fields:
      - {name: family, type: u32, doc: Its number.}
      - {name: subscriptions, type: u64, doc: Registrations.}
      - {name: jobs, type: u64, doc: "Unfinished publishes, which count for notice_jobs_max."}
      - {name: charged_bytes, type: u64, doc: Bytes that count for notice_family_bytes_max.}
  notice_subscriptions:
    doc: A listing of registrations.
    fields:
      - {name: subscriptions, type: list<notice_subscription>, doc: The registrations.}
      - {name: truncated, type: bool, doc: Whether there are more than the limit.}
  notice_subscription:
    doc: One registration for notices.
    fields:
      - {name: id, type: u64, doc: Its id.}
      - {name: pattern, type: string, doc: Its pattern as the client sent it.}
      - {name: session_incarnation, type: string, pattern: "^[0-9a-f]{16}$", doc: "Equal for all registrations of one session, and to holder_incarnation of its leases."}
  rpc:
    doc: RPC totals over all families.
    fields:
      - {name: workers, type: u64, doc: Registrations.}
      - {name: free_credit, type: u64, doc: Additional calls that the workers can accept.}
      - {name: waiting, type: u64, doc: Calls that count for rpc_pending_max.}
      - {name: running, type: u64, doc: Calls that count for rpc_running_max.}
  rpc_workers:
    doc: A listing of workers.
    fields:
      - {name: workers, type: list<rpc_worker>, doc: The registrations.}
      - {name: truncated, type: bool, doc: Whether there are more than the limit.}
  rpc_worker:
    doc: One registration of a worker.
    fields:
      - {name: pattern, type: string, doc: Its pattern as the client sent it.}
      - {name: session_incarnation, type: string, pattern: "^[0-9a-f]{16}$", doc: "Equal for all registrations of one session, and to holder_incarnation of its leases."}
      - {name: credit, type: u32, doc: The number of concurrent calls that it accepts.}
      - {name: running, type: u32, doc: "Its running calls, including cancelled ones."}
      - {name: cancellation, type: bool, doc: Whether it can be asked to stop a call.}
  kv_routes:
    doc: A listing.
    fields:
      - {name: routes, type: list<kv_route>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
  queues:
    doc: A listing.
    fields:
      - {name: queues, type: list<queue>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
  dead_letters:
    doc: A listing.
    fields:
      - {name: messages, type: list<dead_letter>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
  streams:
    doc: A listing.
    fields:
      - {name: streams, type: list<stream>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
  schedules:
    doc: A listing.
    fields:
      - {name: schedules, type: list<schedule>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
  kv_route:
    doc: One keyspace.
    fields:
      - {name: route, type: string, doc: "Concrete route."}
      - {name: keys, type: u64, doc: "Its keys."}
      - {name: bytes, type: u64, doc: "Bytes of its keys and values."}
  queue:
    doc: One queue.
    fields:
      - {name: route, type: string, doc: "Concrete route."}
      - {name: ready, type: u64, doc: "Messages that can be reserved."}
      - {name: delayed, type: u64, doc: "Messages that are still delayed."}
      - {name: reserved, type: u64, doc: "Messages that are reserved."}
      - {name: dead, type: u64, doc: "Dead letters."}
      - {name: oldest_seconds, type: seconds, doc: "How long its oldest ready message has been ready."}
  dead_letter:
    doc: One dead-lettered message.
    fields:
      - {name: route, type: string, doc: "Concrete route."}
      - {name: id, type: string, doc: "Its id in decimal digits."}
      - {name: attempts, type: u32, doc: "The attempts that it has used."}
      - {name: due_at, type: string, doc: "When it was first ready, RFC 3339."}
      - {name: body, type: string, doc: "Its body in base64."}
      - {name: reason, type: string, doc: "Why it was rejected, why its last attempt failed, or expired. It is a worker's text, and may be empty."}
      - {name: sent_at, type: string, doc: "When the broker accepted it, RFC 3339."}
      - {name: headers, type: list<message_header>, doc: "The headers that it was sent with."}
      - {name: corrupt, type: bool, optional: true, doc: "True if the stored message cannot be read. Its body and headers are then empty."}
  message_header:
    doc: One header of a message.
    fields:
      - {name: name, type: string, doc: "The name."}
      - {name: value, type: string, doc: "The value."}
  stream:
    doc: One resource.
    fields:
      - {name: route, type: string, doc: "Concrete route."}
      - {name: first, type: u64, doc: "Offset of the oldest record that is kept."}
      - {name: next, type: u64, doc: "The last readable offset plus one."}
      - {name: bytes, type: u64, doc: "Bytes of bodies, metadata and discriminators."}
      - {name: oldest_seconds, type: seconds, doc: "Age of the oldest record."}
  schedule:
    doc: One definition.
    fields:
      - {name: route, type: string, doc: "Concrete route."}
      - {name: cron, type: string, doc: "Its cron expression."}
      - {name: mode, type: string, doc: "broadcast, single or queue."}
      - {name: time_zone, type: string, doc: "The zone in which the expression is read."}
      - {name: queue, type: string, optional: true, doc: "The queue that gets its jobs."}
      - {name: missed, type: string, optional: true, doc: "With a queue: once, all or skip."}
      - {name: misses, type: u64, doc: "Occurrences that got no job. Without a queue, those that no subscriber took in this lifetime of the broker."}
      - {name: next_at, type: string, doc: "Its next occurrence, RFC 3339."}
      - {name: last_at, type: string, optional: true, doc: "Its last occurrence in this lifetime of the broker, RFC 3339."}
  changed:
    doc: The result of a change.
    fields:
      - {name: count, type: u64, doc: "Messages or records."}
      - {name: bytes, type: u64, doc: "Their bytes."}
  storage:
    doc: State of the store.
    fields:
      - {name: kind, type: string, doc: "local, memory, or none while it is not open."}
      - {name: problem, type: string, optional: true, doc: "Why data cannot be added now."}
      - {name: corruption, type: string, optional: true, doc: "The first corruption that was found since the start, with the remedy."}
      - {name: bytes, type: u64, doc: "Its size in bytes."}
      - {name: files, type: u64, doc: "Its files."}
      - {name: free_bytes, type: u64, doc: "Free space on the file system, less the space reserved for the engine's manifest. It and the reserve are 0 if the file system reports no size."}
      - {name: reserve_bytes, type: u64, doc: "Free space below which writes that add data are rejected."}
      - {name: data_id, type: u64, optional: true, doc: "The identity of the data, which a restore changes. Stream positions are valid only with it."}
  kv_status:
    doc: KV totals.
    fields:
      - {name: transactions, type: u64, doc: "Open transactions."}
      - {name: subscriptions, type: u64, doc: "Registrations."}
  queue_status:
    doc: Queue totals.
    fields:
      - {name: queues, type: u64, doc: "Queues."}
      - {name: ready, type: u64, doc: "Messages that can be reserved."}
      - {name: delayed, type: u64, doc: "Messages that are still delayed."}
      - {name: reserved, type: u64, doc: "Messages that are reserved."}
      - {name: dead, type: u64, doc: "Dead letters."}
      - {name: parked, type: u64, doc: "RESERVE requests that wait."}
      - {name: subscriptions, type: u64, doc: "Registrations."}
  stream_status:
    doc: Stream totals.
    fields:
      - {name: resources, type: u64, doc: "Resources."}
      - {name: append_sessions, type: u64, doc: "Open append sessions."}
      - {name: subscriptions, type: u64, doc: "Registrations."}
      - {name: retention, type: list<string>, doc: "Rules of the setting stream_retention."}
  schedule_status:
    doc: Schedule totals.
    fields:
      - {name: definitions, type: u64, doc: "Definitions."}
      - {name: subscriptions, type: u64, doc: "Registrations."}
  page_access:
    doc: How the live page gets a session.
    fields:
      - {name: auth, type: string, values: [anonymous, token, none], doc: "Whether its CONNECT needs a client JWT; none if the page gets no session."}
      - {name: problem, type: string, optional: true, doc: Why the page gets no session.}
      - {name: anonymous_family, type: u32, doc: Family of anonymous sessions.}
  failure:
    doc: The body of every error response.
    fields:
      - {name: error, type: failure_detail, doc: The error.}
  failure_detail:
    doc: Why a request failed.
    fields:
      - {name: code, type: string, doc: The error code.}
      - {name: reason, type: string, optional: true, doc: The reason code for an invalid selector.}
      - {name: message, type: string, doc: A human-readable message.}
