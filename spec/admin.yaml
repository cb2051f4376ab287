# yaml-language-server: $schema=schema/admin.schema.json
# What the admin listener serves, by path, and the types of its answers. generated/docs/openapi.json and generated/go/adminapi are made of it.
# Types of fields: string, bool, u32, u64, seconds (a number, may have a fraction), list<T>, or the name of a type of this file. A field
# that is not optional is in every answer.
# A path's least role is viewer. If it is guarded or changes something, it is operator with a required parameter family, and otherwise
# admin. The key role overrides that. A token for one family gets only the paths that have that parameter or are scoped.
# A path with a handler gets a struct of its parameters and a method of an interface, in generated/go/admindispatch.
# Every path says with the key audit what the audit log records of it (A-78).
title: Fitz admin interface
doc: >-
  Health, metrics, status and listings of one broker process. Paths that change data or show its content always require
  the admin token. Responses contain no JWT, secret or fencing token, and only listings contain routes, patterns and
  owners. Every error has a failure object as its body, including an unknown path (404, path.unknown) and an unsupported
  method (405, method.invalid).
paths:
  healthz:
    path: /healthz
    audit: none
    open: true
    doc: 200 while the process runs, also while it drains.
    answers:
      - {status: 200, type: text, example: "ok\n", doc: The process runs.}
  readyz:
    path: /readyz
    audit: none
    open: true
    doc: 200 while the broker accepts new sessions, 503 during startup and once shutdown has begun. A cluster node must also vote, keep up, and have a working disk and a leader that serves.
    answers:
      - {status: 200, type: text, example: "ready\n", doc: The broker accepts new sessions.}
      - {status: 503, type: text, example: "draining\n", doc: "The broker is starting or draining, or a cluster node is not ready. The body says why."}
  livez:
    path: /livez
    audit: none
    open: true
    doc: The same as /healthz, under the name that Kubernetes uses.
    answers:
      - {status: 200, type: text, example: "ok\n", doc: The process runs.}
  startupz:
    path: /startupz
    audit: none
    open: true
    doc: 503 until the broker has been ready once, then 200, also while it drains.
    answers:
      - {status: 200, type: text, example: "started\n", doc: The start is complete.}
      - {status: 503, type: text, example: "starting\n", doc: "The broker waits for a listen address or a key set, or opens the store."}
  metrics:
    path: /metrics
    audit: none
    role: metrics
    scoped: true
    doc: Metrics in the Prometheus text format.
    answers:
      - {status: 200, type: text, example: "# HELP fitz_lease_held Leases held.\n# TYPE fitz_lease_held gauge\nfitz_lease_held 3\n", doc: A snapshot of all metrics.}
  status:
    path: /v1/status
    audit: none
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
          format: 4
          lifetime: 6f1c2d3e4b5a69788796a5b4c3d2e1f0
          started_at: "2026-01-02T03:04:05.678Z"
          uptime_seconds: 86400.5
          state: ready
          listeners:
            - {name: tcp, transport: tcp, address: "127.0.0.1:4191", auth: anonymous, tls: false}
            - {name: admin, transport: admin, address: "127.0.0.1:4192", auth: anonymous, tls: false}
          sessions: {tcp: 12, websocket: 3, quic: 0, preauth: 1, paused: 0}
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
          attachments: {files: 3, bytes: 21000000, missing: 0, uploads: 1, pipes: 0}
          tenants:
            - {family: 1, connections: 15, requests: 48200, storage_bytes: 31000000, storage_quota_bytes: 10737418240}
          bounds:
            - {name: connections_max, used: 16, limit: 10000}
            - {name: inbound_total_bytes_max, used: 4096, limit: 134217728}
  leases:
    path: /v1/leases
    audit: none
    doc: "A snapshot of a tenant's held leases that match a selector, as JSON. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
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
      - {status: 400, type: failure, doc: The tenant or limit is not a positive number., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The inventory is unavailable. It is never reported as empty., example: {error: {code: inventory.unavailable, message: inventory unavailable}}}
  notice_subscriptions:
    path: /v1/notice/subscriptions
    audit: none
    doc: "Notice subscriptions in a tenant, as JSON. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: pattern, type: string, required: true, example: "notice://acme/**", doc: "Lists the registrations whose pattern is contained in this one. notice://** contains all."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. By default all items are streamed."}
    answers:
      - status: 200
        type: notice_subscriptions
        doc: "The registrations, with a consistent view of each session. Truncated JSON means that the listing is incomplete."
        example:
          subscriptions:
            - {id: 7, pattern: "notice://acme/builds/**", session_incarnation: "00f1e2d3c4b5a697", no_echo: false}
          truncated: false
      - {status: 400, type: failure, doc: "The tenant or limit is not a positive number, or the pattern is invalid.", example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
  rpc_workers:
    path: /v1/rpc/workers
    audit: none
    doc: "RPC worker registrations in a tenant, as JSON. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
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
      - {status: 400, type: failure, doc: "The tenant or limit is not a positive number, or the pattern is invalid.", example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
  rpc_routes:
    path: /v1/rpc/routes
    audit: none
    doc: "The patterns that workers serve in a tenant, with their load, and the routes on which calls wait without any worker."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: pattern, type: string, required: true, example: "rpc://acme/**", doc: "Lists the patterns that are contained in this one. rpc://** contains all."}
      - {name: after, type: string, example: "rpc://acme/a", doc: "The member next of the previous page."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. A page never has more than admin_page_items_max, which is the default."}
    answers:
      - status: 200
        type: rpc_routes
        doc: "One page, ordered by pattern."
        example: {routes: [{pattern: "rpc://acme/builds/**", workers: 2, credit: 32, running: 32, waiting: 5, oldest_seconds: 0.4}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
  connectors:
    path: /v1/connectors
    audit: none
    doc: "The connectors of a tenant, as fitz-connect reports them in KV. The broker does not verify these reports."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: after, type: string, example: "alerts-out", doc: "The member next of the previous page."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. A page never has more than admin_page_items_max, which is the default."}
    answers:
      - status: 200
        type: connector_list
        doc: "One page, ordered by name."
        example:
          connectors:
            - {name: orders-in, state: running, reason: "", stale: false, updated_at: "2026-01-02T03:04:00.000Z", runner: "host-a/4711", role: source, kind: mqtt, endpoint: plant-mqtt, queue: "queue://acme/orders/in", delivery: at_least_once, level: stored, duplicates: possible, lag: 0, lag_precision: unknown, moved: 1200, dead: 1, retried: 0}
          truncated: false
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  sessions:
    path: /v1/sessions
    audit: none
    doc: "Client sessions, with their SDK, identity and address, and counts of what they hold."
    parameters:
      - {name: family, type: u32, example: "1", doc: "Lists only this tenant. By default all are listed."}
      - {name: after, type: string, example: "0000000000000000", doc: "The member next of the previous page."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. A page never has more than admin_page_items_max, which is the default."}
    answers:
      - status: 200
        type: session_list
        doc: "One page, ordered by ID."
        example:
          sessions:
            - id: "00f1e2d3c4b5a697"
              family: 1
              state: connected
              listener: tcp
              transport: tcp
              address: "10.0.0.7:51234"
              sdk: fitz/go
              sdk_version: 0.1.0
              service: ""
              identity: mailer
              age_seconds: 3600.5
              owners: [worker-7]
              holds: {leases: 12, lease_waits: 0, messages: 3, receives: 1, transactions: 0, append_sessions: 0, workers: 0, calls: 0, subscriptions: 2}
          truncated: false
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
  session_holdings:
    path: /v1/sessions/holdings
    audit: none
    scoped: true
    doc: "One session, and the first admin_page_items_max of the things that it holds or waits for."
    parameters:
      - {name: id, type: string, required: true, example: "00f1e2d3c4b5a697", doc: "The session's ID."}
    answers:
      - status: 200
        type: session_holdings
        doc: "The session and its holdings, by domain."
        example:
          session:
            id: "00f1e2d3c4b5a697"
            family: 1
            state: connected
            listener: tcp
            transport: tcp
            address: "10.0.0.7:51234"
            sdk: fitz/go
            sdk_version: 0.1.0
            service: ""
            identity: mailer
            age_seconds: 3600.5
            owners: [worker-7]
            holds: {leases: 1, lease_waits: 0, messages: 0, receives: 0, transactions: 0, append_sessions: 0, workers: 0, calls: 0, subscriptions: 0}
          holdings: [{kind: lease, route: "lease://acme/renderers/1", detail: worker-7}]
          truncated: false
      - {status: 400, type: failure, doc: The ID is missing or invalid., example: {error: {code: id.invalid, message: "id must be a session ID of 16 hexadecimal digits"}}}
      - {status: 404, type: failure, doc: The session has ended or never existed., example: {error: {code: session.unknown, message: no session has this ID}}}
  overview:
    path: /v1/overview
    audit: none
    doc: "What needs an operator's attention, and the limits that are closest to full."
    answers:
      - status: 200
        type: overview
        doc: A snapshot.
        example:
          health: warning
          findings: [{severity: warning, kind: dead_letters, message: 1 job is in the dead letters}]
          limits:
            - {family: 0, name: connections_max, used: 16, limit: 10000}
            - {family: 1, name: queue_bytes_max, used: 52000000, limit: 1073741824}
  history:
    path: /v1/history
    audit: none
    doc: "Request counts and latencies of the last admin_history_samples_max intervals of 2 seconds. They are kept in memory."
    parameters:
      - {name: after, type: string, example: "1", doc: "Lists only the samples with a higher number."}
    answers:
      - status: 200
        type: history
        doc: "The samples, oldest first."
        example:
          samples:
            - number: 2
              at: "2026-01-02T03:04:05.678Z"
              seconds: 2.001
              fsyncs: 40
              fsync_p99_seconds: 0.0046
              domains: [{domain: queue, requests: 900, failures: 2, p50_seconds: 0.00002, p99_seconds: 0.00018}]
      - {status: 400, type: failure, doc: The parameter is not a number., example: {error: {code: after.invalid, message: "after must be a number"}}}
  kv_keys:
    path: /v1/kv/keys
    audit: read
    guarded: true
    doc: "The keys of a keyspace with their values, versions and expiry."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: string, required: true, example: "kv://acme/a/b", doc: "The keyspace."}
      - {name: prefix, type: string, example: "user/", doc: "Lists only the keys that begin with these bytes."}
      - {name: after, type: string, example: "dXNlci8w", doc: "The member next of the previous page: a key in base64."}
      - {name: from, type: string, example: "dXNlci8w", doc: "The first key to list, in base64."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. A page never has more than admin_page_items_max, which is the default."}
      - {name: max_bytes, type: u32, example: "200", doc: "Cuts each value to this many bytes, at least 1. By default it is complete."}
    answers:
      - status: 200
        type: kv_keys
        doc: "One page from one snapshot, in byte order. Truncated JSON means that the page is incomplete."
        example: {keys: [{key: dXNlci83, value: aGk=, size: 2, version: "41"}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open, or the data is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_messages:
    path: /v1/queues/messages
    handler: queue
    audit: read
    guarded: true
    doc: "The messages of a queue with their bodies, headers and last errors. Nothing is reserved. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://acme/a/b", doc: "The queue."}
      - {name: state, type: string, values: [ready, delayed, blocked, reserved, dead], example: dead, doc: "Lists only the messages that are ready, delayed, blocked, reserved or dead."}
      - {name: after, type: u64, example: "0", doc: "Lists the messages with a higher ID: the member next of the previous page."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. A page never has more than admin_page_items_max, which is the default."}
      - {name: max_bytes, type: u32, example: "200", doc: "Cuts each body to this many bytes, at least 1. By default it is complete."}
    answers:
      - status: 200
        type: queue_messages
        doc: "One page, ordered by ID. Truncated JSON means that the page is incomplete."
        example: {messages: [{id: "7", state: dead, attempts: 5, sent_at: "2026-01-02T03:04:00.000Z", size: 2, body: aGk=, headers: [{name: tenant, value: acme}], last_error: "mailbox is full"}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open, or the data is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_groups:
    path: /v1/queues/groups
    handler: queue
    audit: read
    guarded: true
    doc: "The groups of a queue that have a blocked message, each with its first message."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The queue."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. A page never has more than admin_page_items_max, which is the default."}
    answers:
      - status: 200
        type: held_groups
        doc: "The groups, first the one that has gone longest without finishing a message. Those behind a suspended job come last."
        example: {groups: [{group: customer-7, head: "41", attempts: 3, messages: 12, seconds: 95.5}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_job:
    path: /v1/queues/job
    handler: queue
    audit: read
    guarded: true
    doc: "The state, progress and result of one job. A finished job with a history also has its body and headers."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The queue."}
      - {name: id, type: u64, required: true, example: "2", doc: "The job's ID."}
      - {name: recent, type: bool, example: "true", doc: "If true, a job without a record is also looked up among the tenant's latest endings (queue_endings_max), which are kept in memory."}
    answers:
      - status: 200
        type: queue_job
        doc: "The job. Its state is unknown if it never existed, or has finished without a record."
        example: {id: "2", state: completed, attempts: 1, max_attempts: 25, sent_at: "2026-01-02T03:04:00.000Z", finished_at: "2026-01-02T03:04:05.000Z", last_error: "mailbox is full", result: aGk=, result_size: 2}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open, or the data is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_failures:
    path: /v1/queues/failures
    handler: queue
    audit: read
    guarded: true
    doc: "The first failure of a job and its latest four, each with its worker, causes and stack trace."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The queue."}
      - {name: id, type: u64, required: true, example: "2", doc: "The job's ID."}
    answers:
      - status: 200
        type: job_failures
        doc: "The failures, the oldest first. An unknown job has none."
        example: {failures: [{failed_at: "2026-01-02T03:04:01.000Z", attempt: 1, service: mailer, address: "10.0.0.7:51234", reason: "mailbox is full", causes: "SMTPError: 552", trace: "at send (mail.js:12)"}]}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open, or the data is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_finished:
    path: /v1/queues/finished
    handler: queue
    audit: read
    guarded: true
    doc: "The records of a queue's completed and cancelled jobs. A job leaves one only if it or its queue has keep_finished, or its queue has keep_history."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The queue."}
      - {name: before, type: u64, example: "900", doc: "Lists the jobs with a lower ID: the member next of the previous page."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. A page never has more than admin_page_items_max, which is the default."}
      - {name: max_bytes, type: u32, example: "200", doc: "Cuts each result to this many bytes, at least 1. The default and the maximum are queue_result_bytes_max."}
    answers:
      - status: 200
        type: queue_jobs
        doc: "One page, highest ID first. Truncated JSON means that the page is incomplete."
        example: {jobs: [{id: "2", state: completed, attempts: 1, max_attempts: 25, sent_at: "2026-01-02T03:04:00.000Z", finished_at: "2026-01-02T03:04:05.000Z", last_error: "mailbox is full", result: aGk=, result_size: 2}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open, or the data is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_configure:
    path: /v1/queues/configure
    handler: queue
    audit: policy_change
    guarded: true
    changes: true
    doc: "Changes the given settings of a queue's policy, and keeps the others. It needs at least one, and 0 resets it. The queue need not exist."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://acme/a/b", doc: "The queue."}
      - {include: policy_settings}
      - {name: endings, type: string, example: "stream://acme/jobs/endings", doc: "The stream that gets a record of each job that ends, or none."}
    answers:
      - {status: 200, type: changed, doc: "The policy is synced to disk. The count is 1.", example: {count: 1, bytes: 0}}
      - {status: 400, type: failure, doc: "A parameter is missing or invalid, or the settings contradict each other (policy.invalid).", example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open, the tenant has no room for another queue, or a node of the cluster is not yet upgraded.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_cancel:
    path: /v1/queues/cancel
    handler: queue
    audit: deletion
    guarded: true
    changes: true
    doc: "Removes messages that are ready, delayed or blocked. Reserved messages and dead letters stay, and are not counted."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://acme/jobs/mail", doc: "The queue."}
      - {name: ids, type: ids, required: true, or_body: true, example: "7,9", doc: "Comma-separated message IDs, or all. Send a long list in the body instead of the URL."}
      - {name: free_slots, type: bool, example: "false", doc: "If true, also removes reserved messages whose session has ended, and frees their slots and those of cancelled jobs at once, even if their handlers may still run."}
    answers:
      - {status: 200, type: changed, doc: The change is synced to disk., example: {count: 3, bytes: 120}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_run_now:
    path: /v1/queues/run
    handler: queue
    audit: change
    guarded: true
    changes: true
    doc: "Ends the delay of jobs. Jobs that are not delayed stay as they are, and are not counted."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The queue."}
      - {name: ids, type: ids, required: true, or_body: true, example: "7,9", doc: "Comma-separated job IDs, or all for the jobs that wait after a failure or a snooze. Send a long list in the body instead of the URL."}
    answers:
      - {status: 200, type: changed, doc: "The change is synced to disk.", example: {count: 3, bytes: 120}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open or is not accepting writes, or a node of the cluster is not yet upgraded.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  dead_add:
    path: /v1/queues/dead/add
    handler: queue
    audit: change
    guarded: true
    changes: true
    doc: "Makes dead letters of jobs that are ready, delayed or blocked. They keep their last error."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The queue."}
      - {name: ids, type: ids, required: true, or_body: true, example: "7,9", doc: "Comma-separated job IDs, or all for the jobs that wait after a failure. Send a long list in the body instead of the URL."}
    answers:
      - {status: 200, type: changed, doc: "The change is synced to disk.", example: {count: 3, bytes: 120}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open or is not accepting writes, or a node of the cluster is not yet upgraded.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_free_slots:
    path: /v1/queues/free
    handler: queue
    audit: change
    guarded: true
    changes: true
    doc: "Lets reservations expire now whose job is cancelled or whose session has ended, even if their handlers may still run. It removes no job."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The queue."}
      - {name: ids, type: ids, required: true, or_body: true, example: "7,9", doc: "Comma-separated job IDs, or all. Send a long list in the body instead of the URL."}
    answers:
      - {status: 200, type: changed, doc: "The change is synced to disk. The count is that of the slots.", example: {count: 2, bytes: 0}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open or is not accepting writes.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_pause:
    path: /v1/queues/pause
    handler: queue
    audit: policy_change
    guarded: true
    changes: true
    doc: "Pauses a queue or one of its groups, and replaces an operator's earlier pause."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The queue."}
      - {name: group, type: string, bound: queue_group_bytes_max, example: "customer-7", doc: "The group. By default it is the whole queue."}
      - {name: duration_ms, type: u64, min: 1, max: queue_pause_ms_max, example: "600000", doc: "How long, from 1 to queue_pause_ms_max. By default it lasts until it is resumed."}
    answers:
      - {status: 200, type: changed, doc: "The change is synced to disk. The count is 1.", example: {count: 1, bytes: 0}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open, queue_paused_groups_max is reached, or a node of the cluster is not yet upgraded.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_resume:
    path: /v1/queues/resume
    handler: queue
    audit: policy_change
    guarded: true
    changes: true
    doc: "Ends the pause of a queue or a group, also one that a worker has asked for. Resuming a queue leaves its groups paused."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The queue."}
      - {name: group, type: string, bound: queue_group_bytes_max, example: "customer-7", doc: "The group. By default it is the whole queue."}
    answers:
      - {status: 200, type: changed, doc: "The change is synced to disk. The count is 1.", example: {count: 1, bytes: 0}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open or is not accepting writes, or a node of the cluster is not yet upgraded.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_flow:
    path: /v1/queues/flow
    handler: queue
    audit: read
    guarded: true
    doc: "The flow that a job belongs to: the jobs that are linked to it by steps. It examines up to 50,000 jobs, steps and links, failures first, and lists up to 200 jobs. A flow that changes meanwhile is not shown at one moment. A finished job has its steps if its queue has keep_history."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The job's queue."}
      - {name: id, type: u64, required: true, example: "3", doc: "The job's ID."}
      - {name: step, type: string, bound: queue_step_name_bytes_max, example: approval, doc: "A step of that job, to get its value, or all its jobs in addition."}
      - {name: values, type: bool, example: "true", doc: "If true, each step of that job has the start of its value, or its failure."}
    answers:
      - status: 200
        type: flow
        doc: "The flow. A job that belongs to none is listed alone, and one that has left no trace has the state unknown."
        example: {job_count: 1, completed: 0, suspended: 0, dead: 0, dead_causes: 0, cancelled_causes: 0, partial: false, jobs: [{route: "queue://shop/jobs/mail", id: "3", state: ready, attempts: 0, dependents: 0, step_count: 1, steps: [{name: approval, state: done, created_at: "2026-01-02T03:04:01.000Z", has_value: true, job_count: 0, completed: 0, failed: 0, jobs: []}]}]}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open, or the step's value is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_flow_retry:
    path: /v1/queues/flow/retry
    handler: queue
    audit: change
    guarded: true
    changes: true
    doc: "Retries the dead letters that break a job's flow, in all its queues. The jobs that died of them then wait again. It leaves failures below a step that allows them or has timed out. If the flow is partial, repeat it until the count is 0."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The job's queue."}
      - {name: id, type: u64, required: true, example: "3", doc: "The job's ID."}
    answers:
      - {status: 200, type: changed, doc: "The change is synced to disk. The count leaves out the jobs that died of those dead letters.", example: {count: 1, bytes: 120}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open or is not accepting writes. Some of the jobs may have been retried.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_flow_cancel:
    path: /v1/queues/flow/cancel
    handler: queue
    audit: deletion
    guarded: true
    changes: true
    doc: "Requests a graceful cancel of a job: its children and then its flow run their clean-up, and the job ends as cancelled. A waiting job whose flow has not begun is cancelled at once, and a dead letter is requeued. A second request changes nothing."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The job's queue."}
      - {name: id, type: u64, required: true, example: "3", doc: "The job's ID."}
    answers:
      - {status: 200, type: changed, doc: "The request is synced to disk. The count is 1.", example: {count: 1, bytes: 120}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 409, type: failure, doc: "Nothing was stored: the job has finished or does not exist, or it is a dead letter and another job has its unique key.", example: {error: {code: cancel.rejected, message: "message not found"}}}
      - {status: 503, type: failure, doc: "The store is not open or is not accepting writes, or a node of the cluster is not yet upgraded.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_rerun:
    path: /v1/queues/rerun
    handler: queue
    audit: change
    guarded: true
    changes: true
    doc: "Sends a completed or cancelled job again, as a new job. Its queue must have had keep_history. Every step runs again."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The job's queue."}
      - {name: id, type: u64, required: true, example: "2", doc: "The finished job's ID."}
      - {name: key, type: string, bound: queue_key_bytes_max, example: "ticket-81", doc: "An idempotency key, with which the request is safe to repeat."}
    answers:
      - {status: 200, type: changed, doc: "The new job is synced to disk. The count is 0 if the key was already used or an unfinished job has the unique key, and id is then that job's.", example: {count: 1, bytes: 120, id: "9"}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 409, type: failure, doc: "Nothing was stored: the job is unknown or has not finished, or its record has no history.", example: {error: {code: rerun.rejected, message: "the job has not finished"}}}
      - {status: 503, type: failure, doc: "The store is not open, the queue has no room, or the data is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_signal:
    path: /v1/queues/signal
    handler: queue
    audit: change
    guarded: true
    changes: true
    doc: "Gives a step of a job its value, and wakes the job if it waits for that step."
    body: "The value, of up to queue_result_bytes_max bytes. It may be empty, and is not logged."
    body_bound: queue_result_bytes_max
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The job's queue."}
      - {name: id, type: u64, required: true, example: "3", doc: "The job's ID."}
      - {name: step, type: string, bound: queue_step_name_bytes_max, required: true, example: approval, doc: "The step's name."}
      - {name: replace, type: bool, example: "false", doc: "true replaces the step's value. The step must have one, and the job must not be running."}
    answers:
      - {status: 200, type: changed, doc: "The value is synced to disk. The count is 1.", example: {count: 1, bytes: 3}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 409, type: failure, doc: "Nothing was stored: the job does not exist or has too many steps, or the step has a value, has jobs or has timed out.", example: {error: {code: signal.rejected, message: "the step already has a value"}}}
      - {status: 503, type: failure, doc: "The store is not open, there is no room for the value, or a node of the cluster is not yet upgraded.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_send:
    path: /v1/queues/send
    handler: queue
    audit: change
    guarded: true
    changes: true
    doc: "Sends one job to a queue, with the limits that apply to a client's send."
    body: >-
      The job as a JSON object, which is not logged. Every member is optional: body (base64), headers (a list of objects
      with name and value), delay_ms, group, unique and priority.
    body_bound: admin_body_bytes_max
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The queue. It is created if it does not exist."}
    answers:
      - {status: 200, type: changed, doc: "The job is synced to disk. The count is 1, or 0 if an unfinished job has its unique key.", example: {count: 1, bytes: 3, id: "7"}}
      - {status: 400, type: failure, doc: A parameter or the job is missing or invalid., example: {error: {code: job.invalid, message: "priority must be from -100 to 100"}}}
      - {status: 503, type: failure, doc: "The store is not open, the queue, group or storage quota is full, or a node of the cluster is not yet upgraded.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_stopped_groups:
    path: /v1/queues/groups/stopped
    handler: queue
    audit: read
    guarded: true
    doc: "The groups of a queue that are paused or held by a dead letter."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The queue."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. A page never has more than admin_page_items_max, which is the default."}
    answers:
      - status: 200
        type: stopped_groups
        doc: "The groups, first those that a dead letter holds."
        example: {groups: [{group: customer-7, paused: true, paused_until: "2026-01-02T03:04:00.000Z"}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_largest_groups:
    path: /v1/queues/groups/largest
    handler: queue
    audit: read
    guarded: true
    doc: "The groups of a queue that have the most waiting jobs."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://shop/jobs/mail", doc: "The queue."}
      - {name: limit, type: u32, example: "10", doc: "The maximum number of items, at least 1. A page never has more than admin_page_items_max, which is the default."}
    answers:
      - status: 200
        type: largest_groups
        doc: "The groups that have a waiting job, the largest first."
        example: {groups: [{group: customer-7, waiting: 1200}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_search:
    path: /v1/queues/search
    handler: queue
    audit: read
    guarded: true
    doc: "Examines one page of a queue's jobs, and returns those that match: unfinished jobs and dead letters by rising ID, and then finished jobs by falling ID. A job that finishes between two requests may be returned twice. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://acme/a/b", doc: "The queue."}
      - {name: state, type: string, values: [all, unfinished, ready, delayed, blocked, suspended, running, reserved, dead, finished, completed, cancelled], example: all, doc: "Which jobs to examine: all, which is the default, unfinished, ready, delayed, blocked, suspended, running, dead, finished, completed or cancelled. Unfinished includes dead, blocked includes suspended, and reserved means running."}
      - {name: text, type: string, example: "k", doc: "What the last error, its causes, the body, group, unique key, awaited step or a header must contain, in any case; or an ID. A finished job has a body, headers and causes only with keep_history. By default all match."}
      - {name: after, type: u64, example: "0", doc: "Examines only jobs with a higher ID."}
      - {name: before, type: u64, example: "900", doc: "Examines only jobs with a lower ID."}
      - {name: cursor, type: string, example: "u0", doc: "The member next of the previous page. The other parameters must stay the same, except limit."}
      - {name: limit, type: u32, example: "100", doc: "How many to examine, at least 1. It is never more than admin_page_items_max, which is the default."}
    answers:
      - status: 200
        type: queue_search
        doc: "The matches. A page may have none although more follow."
        example: {messages: [{id: "7", state: dead, attempts: 5, sent_at: "2026-01-02T03:04:00.000Z", size: 2, body: aGk=, headers: [{name: tenant, value: acme}], last_error: "order 17 is locked", error_pattern: "order # is locked"}], finished: [], examined: 40, total: 40}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open, or a record is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  dead_search:
    path: /v1/queues/dead/search
    handler: queue
    audit: read
    guarded: true
    doc: "Is /v1/queues/search for dead letters, with an ID as its cursor. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://acme/a/b", doc: "The queue."}
      - {name: text, type: string, example: "k", doc: "What the last error, its causes, the body, group, unique key, awaited step or a header must contain, in any case; or an ID. By default all match."}
      - {name: after, type: u64, example: "0", doc: "Examines the dead letters with a higher ID: the member next of the previous page."}
      - {name: limit, type: u32, example: "100", doc: "How many to examine, at least 1. It is never more than admin_page_items_max, which is the default."}
    answers:
      - status: 200
        type: dead_search
        doc: "The matches, ordered by ID. A page may have none although more follow."
        example: {messages: [{id: "7", state: dead, attempts: 5, sent_at: "2026-01-02T03:04:00.000Z", size: 2, body: aGk=, headers: [{name: tenant, value: acme}], last_error: "order 17 is locked", error_pattern: "order # is locked"}], examined: 40, total: 40}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  stream_records:
    path: /v1/streams/records
    audit: read
    guarded: true
    doc: "The records of a stream that are synced to disk."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: string, required: true, example: "stream://acme/a/b", doc: "The stream."}
      - {name: before, type: string, example: "900", doc: "Lists the records with a lower offset: the member next of the previous page."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. A page never has more than admin_page_items_max, which is the default."}
      - {name: max_bytes, type: u32, example: "200", doc: "Cuts each body and its metadata to this many bytes, at least 1. By default it is complete."}
    answers:
      - status: 200
        type: stream_records
        doc: "One page, newest first. Truncated JSON means that the page is incomplete."
        example: {records: [{offset: 899, created_at: "2026-01-02T03:04:00.000Z", discriminator: created, metadata: "", body: aGk=, size: 2}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open, or the data is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  backup:
    path: /v1/backup
    audit: read
    guarded: true
    doc: One consistent copy of all durable data, for fitzd restore.
    answers:
      - {status: 200, type: binary, example: "fitz backup 1\n", doc: "The backup, followed by its checksum. One that fails midway breaks off after a last pair with the reason, which fitz backup and fitzd restore print."}
      - {status: 503, type: failure, doc: "The store is not open or is not accepting writes, or the data is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  family_freeze:
    path: /v1/family/freeze
    audit: policy_change
    tenant: number
    guarded: true
    changes: true
    doc: "Sends a tenant's clients away, turns new ones away, and stops its schedules, consumers and expiry. It waits until no client can still trust a lease. Paths that use the tenant's data then answer 503 with family.frozen."
    parameters:
      - {name: number, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
    answers:
      - {status: 200, type: tenant, doc: "The tenant is frozen, also after a restart.", example: {family: 1, connections: 0, requests: 48200, storage_bytes: 31000000, storage_quota_bytes: 0, frozen: true}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: number.invalid, message: "number must be a number, at least 1"}}}
      - {status: 409, type: failure, doc: "Another operation on the tenant is running.", example: {error: {code: family.busy, message: "another freeze, thaw, export, import or drop of the tenant is running"}}}
      - {status: 503, type: failure, doc: "The store is not open or is not accepting writes.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  family_thaw:
    path: /v1/family/thaw
    audit: policy_change
    tenant: number
    guarded: true
    changes: true
    doc: "Loads a frozen tenant and admits its clients again."
    parameters:
      - {name: number, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: empty, type: string, example: "true", doc: "true thaws a tenant that has no data and no completed import. After a failed import, that loses its ids, fencing tokens and revocations."}
    answers:
      - {status: 200, type: tenant, doc: "The tenant serves.", example: {family: 1, connections: 0, requests: 48200, jobs_waiting: 12, jobs_sent: 12, storage_bytes: 31000000, storage_quota_bytes: 0}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: number.invalid, message: "number must be a number, at least 1"}}}
      - {status: 409, type: failure, doc: "Another operation on the tenant is running, or it has no data (family.empty).", example: {error: {code: family.busy, message: "another freeze, thaw, export, import or drop of the tenant is running"}}}
      - {status: 503, type: failure, doc: "The store is not open or is not accepting writes, or the tenant's data is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  family_export:
    path: /v1/family/export
    audit: read
    tenant: number
    guarded: true
    doc: "One consistent copy of a tenant's durable data, in the format of a backup."
    parameters:
      - {name: number, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
    answers:
      - {status: 200, type: binary, example: "fitz backup 1\n", doc: "The export, followed by its checksum. One that fails midway breaks off as a backup does."}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: number.invalid, message: "number must be a number, at least 1"}}}
      - {status: 409, type: failure, doc: "Another operation on the tenant is running.", example: {error: {code: family.busy, message: "another freeze, thaw, export, import or drop of the tenant is running"}}}
      - {status: 503, type: failure, doc: "The store is not open, or the data is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  family_import:
    path: /v1/family/import
    audit: change
    tenant: number
    guarded: true
    changes: true
    doc: "Fills an empty tenant, whole or not at all. A frozen tenant stays frozen, and any other is frozen meanwhile."
    body: "An export or a backup, not encrypted."
    parameters:
      - {name: number, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: from, type: u32, example: "1", doc: "The tenant in the body. By default it is that of an export, and in a backup the one with the same number."}
      - {name: move, type: string, example: "true", doc: "true keeps the tenant's identity, so that stream positions stay valid. It needs the export of a frozen tenant."}
      - {name: bytes, type: string, example: "31000000", doc: "The size of the tenant in the body. With it, too little free space is found before anything is written."}
    answers:
      - {status: 200, type: tenant, doc: "The import is synced to disk.", example: {family: 1, connections: 0, requests: 48200, storage_bytes: 31000000, storage_quota_bytes: 0, frozen: true, data_id: 4503599627370497}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: number.invalid, message: "number must be a number, at least 1"}}}
      - {status: 409, type: failure, doc: "Another operation on the tenant is running, the tenant has data (family.not_empty), or (cluster.upgrading) the body has a newer format than the cluster.", example: {error: {code: family.busy, message: "another freeze, thaw, export, import or drop of the tenant is running"}}}
      - {status: 422, type: failure, doc: "The body is cut or corrupt, has a newer format, or does not match the parameters.", example: {error: {code: import.invalid, message: "nothing was imported: this is not a backup, or it comes from a newer fitzd"}}}
      - {status: 503, type: failure, doc: "The store is not open, or has too little space.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  family_drop:
    path: /v1/family/drop
    audit: deletion
    tenant: number
    guarded: true
    changes: true
    doc: "Removes all data of a frozen tenant but its revocations. It stays frozen."
    parameters:
      - {name: number, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
    answers:
      - {status: 200, type: tenant, doc: "The removal is synced to disk.", example: {family: 1, connections: 0, requests: 48200, storage_bytes: 31000000, storage_quota_bytes: 0, frozen: true, empty: true, data_id: 4503599627370497}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: number.invalid, message: "number must be a number, at least 1"}}}
      - {status: 409, type: failure, doc: "Another operation on the tenant is running, or it is not frozen (family.not_frozen).", example: {error: {code: family.busy, message: "another freeze, thaw, export, import or drop of the tenant is running"}}}
      - {status: 503, type: failure, doc: "The store is not open or is not accepting writes.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  kv_routes:
    path: /v1/kv/routes
    audit: none
    doc: "A tenant's keyspaces with their sizes. This reads every matching keyspace. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: selector, type: string, required: true, example: "kv://acme/**", doc: "The routes to list; * matches one segment and ** any number."}
      - {name: after, type: string, example: "kv://acme/a/a", doc: "Lists the routes after this one: the member next of the previous page."}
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
    handler: queue
    audit: none
    doc: "Queues of a tenant with their backlog. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: selector, type: selector, required: true, example: "queue://acme/**", doc: "The routes to list; * matches one segment and ** any number."}
      - {name: after, type: route, example: "queue://acme/a/a", doc: "Lists the routes after this one: the member next of the previous page."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. By default all items are streamed."}
    answers:
      - status: 200
        type: queues
        doc: "The items, ordered by route. Truncated JSON means that the listing is incomplete."
        example: {queues: [{route: "queue://acme/jobs/mail", ready: 40, delayed: 2, reserved: 8, dead: 1, oldest_seconds: 12.5, consumers: 4, sent: 9000, removed: 8949, failing: false}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_demand:
    path: /v1/queues/demand
    handler: queue
    audit: none
    doc: "How many jobs of the selected queues need a worker now, for an autoscaler. It waits for its turn like a listing."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: selector, type: selector, required: true, example: "queue://acme/**", doc: "The queues to count; * matches one segment and ** any number."}
    answers:
      - {status: 200, type: queue_demand, doc: "The sum over the queues, which is 0 if none matches.", example: {demand: 48}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 404, type: failure, doc: "The broker has no tenant with that number.", example: {error: {code: family.unknown, message: "there is no tenant 9: family must be from 1 to 1 (the setting families)"}}}
      - {status: 503, type: failure, doc: "The store is not open.", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  dead_letters:
    path: /v1/queues/dead
    handler: queue
    audit: read
    guarded: true
    doc: "Dead letters with their bodies. One listing runs at a time; others wait for it."
    large_items: true
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: selector, type: selector, required: true, example: "queue://acme/**", doc: "The routes to list; * matches one segment and ** any number."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. By default all items are streamed."}
      - {name: large_bodies, type: ids, example: none, doc: "Which bodies larger than one record are included: all, which is the default, none, or those of these comma-separated message IDs."}
    answers:
      - status: 200
        type: dead_letters
        doc: "The items, ordered by route. Truncated JSON means that the listing is incomplete."
        example: {messages: [{route: "queue://acme/jobs/mail", id: "7", attempts: 5, due_at: "2026-01-02T03:04:00.000Z", body: aGk=, reason: "mailbox is full", sent_at: "2026-01-02T03:04:00.000Z", headers: [{name: tenant, value: acme}], size: 2}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  dead_retry:
    path: /v1/queues/dead/retry
    handler: queue
    audit: change
    guarded: true
    changes: true
    doc: "Requeues dead letters, resets their attempt counts and removes their expiry. It skips one whose unique key is taken or whose replacement is unfinished or dead, and for all also one that a completed job has superseded."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://acme/jobs/mail", doc: "The queue."}
      - {name: ids, type: ids, required: true, or_body: true, example: "7,9", doc: "Comma-separated message IDs, or all. Send a long list in the body instead of the URL."}
      - {name: skip_superseded, type: bool, example: "false", doc: "If true, it skips a superseded dead letter even if ids names it."}
    answers:
      - {status: 200, type: changed, doc: The change is synced to disk., example: {count: 3, bytes: 120}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  dead_drop:
    path: /v1/queues/dead/drop
    handler: queue
    audit: deletion
    guarded: true
    changes: true
    doc: "Removes dead letters."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://acme/jobs/mail", doc: "The queue."}
      - {name: ids, type: ids, required: true, or_body: true, example: "7,9", doc: "Comma-separated message IDs, or all. Send a long list in the body instead of the URL."}
    answers:
      - {status: 200, type: changed, doc: The change is synced to disk., example: {count: 3, bytes: 120}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  queue_purge:
    path: /v1/queues/purge
    handler: queue
    audit: deletion
    guarded: true
    changes: true
    doc: "Removes every message of a queue, reserved ones too, and the records of its finished jobs."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: route, type: route, required: true, example: "queue://acme/jobs/mail", doc: "The queue."}
      - {name: free_slots, type: bool, example: "false", doc: "If true, also frees the groups, unique keys and concurrency slots of reserved and cancelled jobs at once, even if their handlers may still run."}
    answers:
      - {status: 200, type: changed, doc: The change is synced to disk., example: {count: 3, bytes: 120}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  streams:
    path: /v1/streams
    audit: none
    doc: "Streams of a tenant with their offsets. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: selector, type: string, required: true, example: "stream://acme/**", doc: "The routes to list; * matches one segment and ** any number."}
      - {name: after, type: string, example: "stream://acme/a/a", doc: "Lists the routes after this one: the member next of the previous page."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. By default all items are streamed."}
    answers:
      - status: 200
        type: streams
        doc: "The items, ordered by route. Truncated JSON means that the listing is incomplete."
        example: {streams: [{route: "stream://acme/orders/created", first: 0, next: 900, bytes: 48000, oldest_seconds: 3600}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  stream_retention:
    path: /v1/streams/retention
    audit: none
    doc: "The retention that clients have set for streams of a tenant, also for those without records. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: selector, type: string, required: true, example: "stream://acme/**", doc: "The routes to list; * matches one segment and ** any number."}
      - {name: after, type: string, example: "stream://acme/a/a", doc: "Lists the routes after this one: the member next of the previous page."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. By default all items are streamed."}
    answers:
      - status: 200
        type: retention_settings
        doc: "The items, ordered by route. Truncated JSON means that the listing is incomplete."
        example: {settings: [{route: "stream://acme/orders/created", max_age_seconds: 86400}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  stream_drop:
    path: /v1/streams/drop
    audit: deletion
    guarded: true
    changes: true
    doc: "Removes records from the front of streams."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: selector, type: string, required: true, example: "stream://acme/**", doc: "The streams."}
      - {name: before, type: string, required: true, example: "100", doc: "A position, as from_offset of a READ with the selector, or a time in RFC 3339."}
      - {name: dry_run, type: string, example: "true", doc: "If true, nothing is removed, and the response counts what would be."}
    answers:
      - {status: 200, type: changed, doc: The change is synced to disk., example: {count: 3, bytes: 120}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: "The store is not open or is not accepting writes, or the data is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  stream_consumers:
    path: /v1/streams/consumers
    audit: none
    doc: "A tenant's stream consumers with their state and lag. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: selector, type: string, required: true, example: "queue://acme/**", doc: "The queues whose consumers to list; * matches one segment and ** any number."}
      - {name: after, type: string, example: "queue://acme/a/a", doc: "Lists the queues after this one: the member next of the previous page."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. By default all items are streamed."}
    answers:
      - status: 200
        type: stream_consumers
        doc: "The items, ordered by queue. Truncated JSON means that the listing is incomplete."
        example:
          consumers:
            - {queue: "queue://acme/jobs/mail", selector: "stream://acme/orders/*", order: stream, window: 10000, state: reading, stopped_seconds: 0, position: 812, unread: 0, unfinished: 3, lag: 3, removed: 0, retention_percent: 0}
          truncated: false
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  schedules:
    path: /v1/schedules
    audit: none
    doc: "A tenant's schedules with their next and last run times. One listing runs at a time; others wait for it."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: selector, type: string, required: true, example: "schedule://acme/**", doc: "The routes to list; * matches one segment and ** any number."}
      - {name: after, type: string, example: "schedule://acme/a/a/a", doc: "Lists the routes after this one: the member next of the previous page."}
      - {name: limit, type: u32, example: "100", doc: "The maximum number of items, at least 1. By default all items are streamed."}
    answers:
      - status: 200
        type: schedules
        doc: "The items, ordered by route. Truncated JSON means that the listing is incomplete."
        example: {schedules: [{route: "schedule://acme/ops/report/run", cron: "* * * * *", mode: broadcast, time_zone: UTC, misses: 0, next_at: "2026-01-02T03:04:00.000Z"}], truncated: false}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  revocations:
    path: /v1/revocations
    audit: read
    guarded: true
    doc: "The revoked subjects and token ids of a tenant."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
    answers:
      - status: 200
        type: revocations
        doc: "All that are in force, ordered by claim and value."
        example: {revocations: [{claim: sub, value: mailer, revoked_at: "2026-01-02T03:04:05Z", ends_at: "2026-01-02T04:04:05Z"}]}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  revocation_add:
    path: /v1/revocations/add
    audit: policy_change
    guarded: true
    changes: true
    doc: "Revokes a subject or a token id: closes its sessions and rejects new ones. It can extend a revocation, but never shortens one."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: claim, type: string, required: true, example: sub, doc: "sub for every JWT of a subject, or jti for the JWT with an id, whichever claim token_id_claim names."}
      - {name: value, type: string, required: true, example: mailer, doc: "The claim's value."}
      - {name: seconds, type: u32, example: "3600", doc: "When the revocation ends, from now. By default it stays until it is removed."}
    answers:
      - status: 200
        type: revoked
        doc: The revocation is synced to disk, and the sessions execute no further request.
        example: {revocation: {claim: sub, value: mailer, revoked_at: "2026-01-02T03:04:05Z", ends_at: "2026-01-02T04:04:05Z"}, sessions: 2, durable: true}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 409, type: failure, doc: "The tenant has reached revocations_max.", example: {error: {code: revocation.limit, message: "the tenant has 10000 revocations (revocations_max); undo some with fitz token unrevoke, or replace the signing key"}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  revocation_remove:
    path: /v1/revocations/remove
    audit: policy_change
    role: admin
    guarded: true
    changes: true
    doc: "Undoes a revocation."
    parameters:
      - {name: family, type: u32, required: true, example: "1", doc: "The tenant number, starting at 1."}
      - {name: claim, type: string, required: true, example: sub, doc: "sub for every JWT of a subject, or jti for the JWT with an id, whichever claim token_id_claim names."}
      - {name: value, type: string, required: true, example: mailer, doc: "The claim's value."}
    answers:
      - {status: 200, type: changed, doc: The change is synced to disk., example: {count: 1, bytes: 0}}
      - {status: 400, type: failure, doc: A parameter is missing or invalid., example: {error: {code: family.invalid, message: "family must be a number, at least 1"}}}
      - {status: 404, type: failure, doc: "The revocation has ended, or never existed.", example: {error: {code: revocation.unknown, message: the tenant has no such revocation}}}
      - {status: 503, type: failure, doc: The store is not open or is not accepting writes., example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  cluster:
    path: /v1/cluster
    audit: none
    doc: "The cluster as this node sees it. The node answers itself, also without a leader."
    answers:
      - status: 200
        type: cluster
        doc: A snapshot of the state.
        example:
          id: 6f1c2d3e4b5a6978
          node: a
          state: leader
          leader: a
          term: 4
          commit: 1200
          applied: 1200
          format: 4
          quorum: true
          differences: [{node: b, group: retention, setting: stream_retention, message: node b has a different stream_retention}]
          retention_paused: false
          nodes:
            - {name: a, id: 00f1e2d3c4b5a697, address: "10.0.0.1:4193", role: leader, reachable: true, applied: 1200, lag: 0, missing_files: 0, free_bytes: 80000000000, format: 4, version: 0.1.0}
            - {name: b, id: 1d2c3b4a59687706, address: "10.0.0.2:4193", role: voter, reachable: true, applied: 1198, lag: 2, missing_files: 0, free_bytes: 80000000000, format: 4, version: 0.1.0}
            - {name: c, id: 7a6b5c4d3e2f1001, address: "10.0.0.3:4193", role: voter, reachable: false, applied: 900, lag: 300, missing_files: 0, free_bytes: 80000000000, format: 4, version: 0.1.0}
      - {status: 404, type: failure, doc: The broker is not a node of a cluster., example: {error: {code: cluster.none, message: this broker is not a node of a cluster}}}
  cluster_checksum:
    path: /v1/cluster/checksum
    audit: none
    doc: "A checksum of this node's data, which it reads in full. Nodes at the same applied index have the same checksum."
    answers:
      - {status: 200, type: cluster_checksum, doc: The checksum., example: {applied: 1200, sha256: 9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08}}
      - {status: 404, type: failure, doc: The broker is not a node of a cluster., example: {error: {code: cluster.none, message: this broker is not a node of a cluster}}}
      - {status: 503, type: failure, doc: "The store is not open, or the data is corrupt (storage.corrupt).", example: {error: {code: storage.unavailable, message: "storage unavailable: the store is being opened"}}}
  cluster_handover:
    path: /v1/cluster/handover
    audit: change
    guarded: true
    changes: true
    doc: "Makes the leader drain its clients and hand the lead to another node."
    parameters:
      - {name: node, type: string, example: b, doc: "The next leader. By default the leader chooses a voter that is up to date."}
    answers:
      - {status: 200, type: cluster_handover, doc: The handover has begun., example: {node: b}}
      - {status: 400, type: failure, doc: A parameter is unknown or repeated., example: {error: {code: query.invalid, message: "the parameter \"to\" is unknown or given twice"}}}
      - {status: 404, type: failure, doc: The broker is not a node of a cluster., example: {error: {code: cluster.none, message: this broker is not a node of a cluster}}}
      - {status: 409, type: failure, doc: "The node is unknown or cannot lead, or a handover is in progress.", example: {error: {code: handover.rejected, message: node c is not reachable}}}
      - {status: 503, type: failure, doc: "The cluster has no leader, or (cluster.listener_mismatch) the leader rejects this listener. Every path that a node forwards to the leader can answer this.", example: {error: {code: cluster.no_leader, message: the cluster has no leader}}}
  page:
    path: /
    audit: none
    open: true
    doc: The console. Its files hold no data of the broker.
    answers:
      - {status: 200, type: html, example: "<!doctype html>\n", doc: The document.}
  page_script:
    path: /page.js
    audit: none
    open: true
    doc: Script of the console, with the TypeScript SDK.
    answers:
      - {status: 200, type: javascript, example: "// Code generated", doc: The script.}
  page_style:
    path: /page.css
    audit: none
    open: true
    doc: Style sheet of the console.
    answers:
      - {status: 200, type: css, example: ":root {", doc: The style sheet.}
  page_icon:
    path: /icon.svg
    audit: none
    open: true
    doc: Icon of the console.
    answers:
      - {status: 200, type: svg, example: "<svg", doc: The icon.}
  page_access:
    path: /v1/page
    audit: none
    role: metrics
    scoped: true
    doc: The connection settings of the console.
    answers:
      - {status: 200, type: page_access, doc: It depends only on the settings and on the admin token of the request., example: {auth: anonymous, anonymous_family: 1, admin_token: none}}
  page_session:
    path: /ws
    audit: read
    scoped: true
    doc: >-
      The console's WebSocket: a read-only session that authenticates like the WebSocket listeners. A foreign Origin
      header is rejected (403, origin.invalid). A browser cannot send the admin token in a header, so it offers two
      subprotocols, bearer and the token in unpadded base64url; the broker selects the first.
    answers:
      - {status: 101, type: empty, example: "", doc: The connection is upgraded to a session.}
      - {status: 400, type: text, example: "WebSocket protocol violation\n", doc: The request is not a WebSocket handshake.}
      - {status: 503, type: failure, doc: "The broker is not ready, is at connections_max, or offers no session to the page.", example: {error: {code: session.unavailable, message: the broker is not accepting new sessions}}}

refusals:                           # what every path may answer before it is looked at, one with token: true only a path that is not open
  - {status: 401, token: true, type: failure, doc: "The admin token is missing or wrong. Paths that change data or show its content always require it; the others do if one is configured, unless admin_open_reads is set. If there is none and a listener authenticates its clients, only /metrics, /v1/cluster and /v1/cluster/checksum answer, unless admin_open_reads is set (token.unconfigured).", example: {error: {code: token.invalid, message: the admin token is missing or wrong}}}
  - {status: 403, type: failure, doc: "The Host header does not name this machine and port. Only loopback listeners check this. A change is also rejected if its Origin header is that of another site (origin.invalid). An admin token is rejected if it lacks the path's least role, x-least-role, or is for another tenant (token.forbidden).", example: {error: {code: host.invalid, message: the Host header must name this machine}}}
  - {status: 431, type: failure, doc: "The URL and headers exceed http_header_bytes_max.", example: {error: {code: request.too_large, message: "the URL and headers exceed http_header_bytes_max; send a long list of ids in the body"}}}

types:
  status:
    doc: State of a broker.
    fields:
      - {name: program, type: string, doc: Name of the program.}
      - {name: version, type: string, doc: Version of the specification that it was built from.}
      - {name: commit, type: string, doc: Commit of the build.}
      - {name: spec_fingerprint, type: string, pattern: "^[0-9a-f]{16}$", doc: Fingerprint of the specification.}
      - {name: format, type: u64, optional: true, doc: "The newest data format that the program knows. A single broker's data has it; /v1/cluster has a cluster's."}
      - {name: lifetime, type: string, pattern: "^[0-9a-f]{32}$", doc: "Id of this lifetime of the broker, as clients get it in SERVER_HELLO."}
      - {name: started_at, type: string, pattern: "^[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]+Z$", doc: "Wall clock of the broker at its start, RFC 3339."}
      - {name: uptime_seconds, type: seconds, doc: Time since the start.}
      - {name: state, type: string, values: [starting, ready, draining], doc: "starting until startup is complete, ready while new sessions are accepted, draining once shutdown has begun."}
      - {name: listeners, type: list<listener>, doc: Every open address.}
      - {name: sessions, type: sessions, doc: Connections of clients.}
      - {name: leases, type: counts, doc: Totals over all tenants.}
      - {name: families, type: list<family>, doc: "Tenants that have used leases, by their number."}
      - {name: notices, type: notices, doc: Notice totals.}
      - {name: rpc, type: rpc, doc: RPC totals.}
      - {name: storage, type: storage, doc: The store.}
      - {name: kv, type: kv_status, doc: That domain's totals.}
      - {name: queue, type: queue_status, doc: That domain's totals.}
      - {name: stream, type: stream_status, doc: That domain's totals.}
      - {name: schedule, type: schedule_status, doc: That domain's totals.}
      - {name: attachments, type: attachment_status, doc: Files and pipes of large bodies and attachments.}
      - {name: tenants, type: list<tenant>, doc: "Every configured tenant, by its number."}
      - {name: bounds, type: list<bound_use>, doc: The process's limits and their current use.}
  listener:
    doc: One open address.
    fields:
      - {name: name, type: string, doc: Name in the configuration.}
      - {name: transport, type: string, values: [tcp, websocket, admin, unix, quic, pipe], doc: Its transport.}
      - {name: address, type: string, doc: Address that it is bound to.}
      - {name: auth, type: string, values: [anonymous, token, peer], doc: "Whether clients must present a token, or match a principal."}
      - {name: tls, type: bool, doc: Whether it uses TLS.}
  sessions:
    doc: Connections of clients.
    fields:
      - {name: tcp, type: u64, doc: Sessions over TCP.}
      - {name: websocket, type: u64, doc: Sessions over WebSocket.}
      - {name: quic, type: u64, doc: Sessions over QUIC.}
      - {name: preauth, type: u64, doc: Connections without a complete first record.}
      - {name: paused, type: u64, doc: Sessions that are not being read because their replies are backed up.}
  counts:
    doc: Totals of the tenants.
    fields:
      - {name: held, type: u64, doc: Leases held.}
      - {name: waiters, type: u64, doc: Requests waiting for a lease.}
      - {name: subscriptions, type: u64, doc: Registrations for notifications.}
      - {name: snapshots, type: u64, doc: Snapshots kept for listings that are not finished.}
      - {name: withheld_ms, type: u64, optional: true, doc: "How much longer leases wait for earlier holders to stop, after a crash, failover or restore."}
  family:
    doc: What one tenant holds.
    fields:
      - {name: family, type: u32, doc: Its number.}
      - {name: sessions, type: u64, doc: "Sessions with a lease, a waiter or a registration."}
      - {name: held, type: u64, doc: Leases held.}
      - {name: waiters, type: u64, doc: Requests waiting for a lease.}
      - {name: subscriptions, type: u64, doc: Registrations for notifications.}
      - {name: charged_bytes, type: u64, doc: Bytes that count for lease_family_bytes_max.}
  tenant:
    doc: What one tenant uses of the broker.
    fields:
      - {name: family, type: u32, doc: Its number.}
      - {name: name, type: string, optional: true, doc: "Its name in family_names."}
      - {name: connections, type: u64, doc: "Its connections and retained sessions, which count for connections_max."}
      - {name: requests, type: u64, optional: true, doc: "Requests of its clients to all domains so far, including rejected ones."}
      - {name: jobs_waiting, type: u64, optional: true, doc: "Its backlog: the jobs that are ready, delayed or blocked."}
      - {name: jobs_running, type: u64, optional: true, doc: "Its jobs that are reserved."}
      - {name: jobs_dead, type: u64, optional: true, doc: "Its dead letters."}
      - {name: jobs_sent, type: u64, optional: true, doc: "Jobs that its queues have accepted since they were loaded."}
      - {name: jobs_removed, type: u64, optional: true, doc: "Jobs that were completed, cancelled, dropped or purged since its queues were loaded."}
      - {name: storage_bytes, type: u64, doc: "Space that its data takes. On disk this is an estimate."}
      - {name: storage_quota_bytes, type: u64, doc: "Its storage_quota, or 0 if it has none."}
      - {name: storage_problem, type: string, optional: true, doc: "Why this tenant cannot add data: its quota, or space that is reserved for other tenants."}
      - {name: room_cause, type: string, optional: true, doc: "In the status, if jobs wait for room: the queue where they have waited longest, the limit, the flow that holds most, and the way out."}
      - {name: divergence, type: string, optional: true, doc: "In the status, if flows have diverged: one of their jobs, both steps, and the way out."}
      - {name: frozen, type: bool, optional: true, doc: "An operator has frozen it, so its clients are turned away."}
      - {name: empty, type: bool, optional: true, doc: "It is frozen and has no data."}
      - {name: imported_empty, type: bool, optional: true, doc: "Only in the answer to an import: the input had no stored rows of the tenant, so only counters and revocations were carried over."}
      - {name: importing, type: bool, optional: true, doc: "An import is running or being removed, so its clients are turned away."}
      - {name: data_id, type: u64, optional: true, doc: "The identity of its data, if an import or a drop has made that differ from the store's."}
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
      - {name: subscriptions, type: u64, doc: Registrations in all tenants.}
      - {name: jobs, type: u64, doc: Unfinished publishes in all tenants.}
      - {name: families, type: list<notice_family>, doc: "Tenants that have used notices, by their number."}
  notice_family:
    doc: What one tenant holds in the notice domain.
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
      - {name: no_echo, type: bool, doc: "It leaves out its own client's notices."}
  rpc:
    doc: RPC totals over all tenants.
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
      - {name: next, type: string, optional: true, doc: "If truncated, the parameter after of the next page."}
  queues:
    doc: A listing.
    fields:
      - {name: queues, type: list<queue>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
      - {name: next, type: string, optional: true, doc: "If truncated, the parameter after of the next page."}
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
      - {name: next, type: string, optional: true, doc: "If truncated, the parameter after of the next page."}
  stream_consumers:
    doc: A listing.
    fields:
      - {name: consumers, type: list<stream_consumer>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
      - {name: next, type: string, optional: true, doc: "If truncated, the parameter after of the next page."}
  schedules:
    doc: A listing.
    fields:
      - {name: schedules, type: list<schedule>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
      - {name: next, type: string, optional: true, doc: "If truncated, the parameter after of the next page."}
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
      - {name: oldest_seconds, type: seconds, doc: "How long its oldest ready or blocked message has been due. Suspended jobs are left out."}
      - {name: consumers, type: u64, doc: "Sessions that wait for one of its messages, have reserved one, or are busy with a wildcard that matches it."}
      - {name: sent, type: u64, doc: "Messages that it has accepted. The count restarts with the broker, and when the queue expires after queue_idle_secs."}
      - {name: removed, type: u64, doc: "Messages that were completed, cancelled, dropped or purged, counted like sent."}
      - {name: failing, type: bool, doc: "Whether its last five attempts or more have all failed. It ends when a job is completed, when no job with a failed attempt is left, or with a restart of the broker."}
      - {name: blocked, type: u64, optional: true, doc: "Messages that wait for another with their group or unique key, or for a step."}
      - {name: suspended, type: suspended_jobs, optional: true, doc: "Those of the blocked messages that wait for a step."}
      - {name: groups, type: u64, optional: true, doc: "Groups with a message that is due."}
      - {name: gate, type: string, optional: true, values: [paused, concurrency, rate, failover], doc: "What keeps it from delivering now."}
      - {name: policy, type: queue_policy, optional: true, doc: "Its settings, if it has any."}
      - {name: held_seconds, type: seconds, optional: true, doc: "The longest time for which a group with a blocked message has waited for its first."}
      - {name: stall, type: string, optional: true, values: [room, paused, failover, cancelled_job, lost_session, no_worker, stranded, group_paused, dead_letter, group, unique_key, concurrency, rate, group_rate, priority, backlog], doc: "Why messages have waited for queue_stall_ms or longer. Of several causes it is the first in this list."}
      - {name: stall_message, type: string, optional: true, doc: "A human-readable description of every such cause. It names no group or unique key."}
      - {name: held_slots, type: u64, optional: true, doc: "Reservations that last although their job was cancelled or their session has ended."}
      - {name: held_slot, type: held_slot, optional: true, doc: "The one that has lasted longest."}
      - {name: without_progress, type: without_progress, optional: true, doc: "Its jobs that have run for queue_stall_ms without a new progress report or a step."}
      - {name: diverged, type: diverged_jobs, optional: true, doc: "Its jobs whose last run has diverged from their flow's journal."}
      - {name: paused_until, type: string, optional: true, doc: "When its pause ends, RFC 3339. Absent if it lasts until the queue is resumed."}
      - {name: paused_groups, type: u64, optional: true, doc: "Groups that are paused."}
      - {name: dead_held_groups, type: u64, optional: true, doc: "Groups that a dead letter holds."}
      - {name: rate_limited_groups, type: u64, optional: true, doc: "Groups that wait for their rate."}
      - {name: ending_gaps, type: ending_gaps, optional: true, doc: "The endings that its stream lacks, if there are any."}
  ending_gaps:
    doc: Endings of jobs that could not be appended to their stream.
    fields:
      - {name: count, type: u64, doc: "How many."}
      - {name: last_at, type: string, doc: "When the last one ended, RFC 3339."}
      - {name: cause, type: string, doc: "Why that one was not appended."}
      - {name: recent, type: bool, doc: "Whether that was within the last hour, so that the overview reports it."}
  stopped_groups:
    doc: A listing.
    fields:
      - {name: groups, type: list<stopped_group>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
  stopped_group:
    doc: A group that is paused or held by a dead letter.
    fields:
      - {name: group, type: string, doc: "Its name."}
      - {name: paused, type: bool, doc: "Whether it is paused."}
      - {name: paused_until, type: string, optional: true, doc: "When its pause ends, RFC 3339. Absent if it lasts until the group is resumed."}
      - {name: dead_letter, type: string, optional: true, doc: "The ID of the dead letter that holds it, in decimal digits."}
  largest_groups:
    doc: A listing.
    fields:
      - {name: groups, type: list<large_group>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
  large_group:
    doc: A group that has a waiting job.
    fields:
      - {name: group, type: string, doc: "Its name."}
      - {name: waiting, type: u64, doc: "Its jobs that are neither running nor dead, which count for group_max_waiting."}
  queue_search:
    doc: One page of a search.
    fields:
      - {name: messages, type: list<queue_message>, doc: "The unfinished jobs and dead letters that match, each with the first 200 bytes of its body."}
      - {name: finished, type: list<queue_job>, doc: "The finished jobs that match, each with the first 200 bytes of its result."}
      - {name: examined, type: u64, doc: "Jobs that this page has examined."}
      - {name: total, type: u64, doc: "Jobs of the queue in that state. For completed and cancelled, this and examined count all finished jobs."}
      - {name: unsearched_bodies, type: u64, optional: true, doc: "Examined jobs that did not match, and whose body was not searched because it is larger than one record."}
      - {name: next, type: string, optional: true, doc: "If more jobs follow, the parameter cursor of the next page."}
  dead_search:
    doc: One page of a search for dead letters.
    fields:
      - {name: messages, type: list<queue_message>, doc: "The matches, each with the first 200 bytes of its body."}
      - {name: examined, type: u64, doc: "Dead letters that this page has examined."}
      - {name: total, type: u64, doc: "Dead letters of the queue."}
      - {name: unsearched_bodies, type: u64, optional: true, doc: "Examined dead letters that did not match, and whose body was not searched because it is larger than one record."}
      - {name: next, type: string, optional: true, doc: "If more dead letters follow, the last ID that was examined: the parameter after of the next page."}
  held_slot:
    doc: "A reservation that lasts although its job was cancelled or its worker's session has ended."
    fields:
      - {name: id, type: string, doc: "The ID of the job, in decimal digits."}
      - {name: cancelled, type: bool, doc: "Whether the job was cancelled."}
      - {name: seconds, type: seconds, doc: "How long that has lasted, at most since the broker's start."}
      - {name: expires_in_seconds, type: seconds, doc: "How long the reservation still lasts."}
  without_progress:
    doc: The running jobs of a queue that make no progress.
    fields:
      - {name: jobs, type: u64, doc: "Their number."}
      - {name: id, type: string, doc: "The lowest of their IDs, in decimal digits."}
      - {name: seconds, type: seconds, doc: "That job has made no progress for at least so long."}
  diverged_jobs:
    doc: The jobs of a queue whose flows have diverged.
    fields:
      - {name: jobs, type: u64, doc: "Their number."}
      - {name: id, type: string, doc: "The lowest of their IDs, in decimal digits."}
  queue_policy:
    doc: The settings of a queue. An absent one has its default.
    fields:
      - {include: policy_settings}
  queue_demand:
    doc: The work that queues have for their workers.
    fields:
      - {name: demand, type: u64, doc: "The running jobs and the deliverable ones. A paused queue has no deliverable job. Otherwise its ready jobs count up to its free concurrency slots, and up to one second of its rate or its burst, whichever is more."}
  held_groups:
    doc: A listing.
    fields:
      - {name: groups, type: list<held_group>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
  held_group:
    doc: A group whose messages wait for its first.
    fields:
      - {name: group, type: string, doc: "Its name."}
      - {name: head, type: string, doc: "The ID of its first message, in decimal digits."}
      - {name: attempts, type: u32, doc: "The failed attempts of that message."}
      - {name: messages, type: u64, doc: "Its messages that are due, including the first."}
      - {name: seconds, type: seconds, doc: "How long it has finished no message, at most since the broker's start."}
  queue_jobs:
    doc: One page of a listing.
    fields:
      - {name: jobs, type: list<queue_job>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
      - {name: next, type: string, optional: true, doc: "If truncated, the parameter before of the next page."}
  queue_job:
    doc: The record of a job.
    fields:
      - {name: id, type: string, doc: "Its ID in decimal digits."}
      - {name: state, type: string, values: [unknown, ready, delayed, blocked, running, dead, completed, cancelled], doc: "What has become of it."}
      - {name: attempts, type: u32, doc: "Its failed attempts."}
      - {name: sent_at, type: string, optional: true, doc: "When the broker accepted it, RFC 3339."}
      - {name: finished_at, type: string, optional: true, doc: "When it was completed or cancelled, or became a dead letter, RFC 3339."}
      - {name: group, type: string, optional: true, doc: "Its group."}
      - {name: unique, type: string, optional: true, doc: "Its unique key."}
      - {name: last_error, type: string, doc: "Why its last failed attempt failed. It is a worker's text, and may be empty."}
      - {name: progress, type: string, optional: true, doc: "What its handler has last reported."}
      - {name: result, type: string, optional: true, doc: "Its result in base64, cut to max_bytes and to queue_result_bytes_max."}
      - {name: result_size, type: u64, optional: true, doc: "Bytes of the complete result."}
      - {name: result_dropped, type: bool, optional: true, doc: "True if its result is gone: storage was full, or the state is unknown and the results of that time were deleted early."}
      - {name: max_attempts, type: u32, optional: true, doc: "Its limit of attempts."}
      - {name: priority, type: string, optional: true, doc: "Its priority in decimal digits, unless that is 0."}
      - {name: ready_at, type: string, optional: true, doc: "When a delayed job becomes ready, or when the step that it waits for times out, RFC 3339."}
      - {name: expires_at, type: string, optional: true, doc: "When an unfinished job expires, RFC 3339."}
      - {name: waits, type: list<job_wait>, optional: true, doc: "Every cause for which it waits."}
      - {name: superseded, type: bool, optional: true, doc: "True if it is a dead letter, and a newer job with its unique key has completed."}
      - {name: cancel_requested, type: bool, optional: true, doc: "True if it is unfinished or a dead letter, and a graceful cancel was requested."}
      - {name: restarts, type: u64, optional: true, doc: "How often its flow has restarted, while it is unfinished or a dead letter."}
      - {name: history_kept, type: bool, optional: true, doc: "True if it has finished, and keep_history has kept its body, failures and steps."}
      - {name: history_dropped, type: bool, optional: true, doc: "True if its queue has keep_history, but storage was nearly full when it finished, or a salvage has lost its body."}
      - {name: size, type: u64, optional: true, doc: "Bytes of its body. Only /v1/queues/job has this member and the next four, and only with history_kept."}
      - {name: body, type: string, optional: true, doc: "Its body in base64."}
      - {name: headers, type: list<message_header>, optional: true, doc: "The headers that it was sent with."}
      - {name: large_body, type: bool, optional: true, doc: "True if the body is larger than one record. The member body is then absent, and a client can read it."}
      - {name: attachment_size, type: u64, optional: true, doc: "Bytes of its attachment."}
  job_failures:
    doc: The stored failures of a job.
    fields:
      - {name: failures, type: list<job_failure>, doc: "The failures, the oldest first."}
  job_failure:
    doc: One failed attempt of a job. Its texts are a worker's.
    fields:
      - {name: failed_at, type: string, doc: "When the broker learned of it, RFC 3339."}
      - {name: attempt, type: u32, doc: "The number of the attempt. It starts again when a dead letter is retried, and a lost attempt may be repeated."}
      - {name: service, type: string, optional: true, doc: "The worker's service name."}
      - {name: address, type: string, optional: true, doc: "The worker's network address."}
      - {name: reason, type: string, doc: "The worker's error, or how the attempt was lost."}
      - {name: causes, type: string, optional: true, doc: "The errors that the reason wraps or groups, one on each line."}
      - {name: trace, type: string, optional: true, doc: "The stack trace."}
  flow:
    doc: The jobs that steps link to one job.
    fields:
      - {name: job_count, type: u64, doc: "Jobs that were examined."}
      - {name: completed, type: u64, doc: "Those that have completed."}
      - {name: suspended, type: u64, doc: "Those that wait for a step."}
      - {name: dead, type: u64, doc: "Those that are dead letters."}
      - {name: failing, type: u64, optional: true, doc: "Those that wait for their next attempt after a failure."}
      - {name: dead_causes, type: u64, doc: "Dead letters that break the flow, and did not die of another job."}
      - {name: cancelled_causes, type: u64, doc: "Cancelled jobs that break the flow for good."}
      - {name: partial, type: bool, doc: "Whether the flow is too large to examine, so that the counts are lower bounds."}
      - {name: jobs, type: list<flow_job>, doc: "By ID: the requested job, five causes of each kind, five failing jobs, the jobs above them, and five jobs of each step, failed and unfinished ones first."}
      - {name: value, type: string, optional: true, doc: "The value of the requested step in base64, cut to queue_result_bytes_max."}
      - {name: value_size, type: u64, optional: true, doc: "Bytes of the complete value."}
      - {name: failure, type: string, optional: true, doc: "The failure of the requested step: the type of its error, and the reason."}
  flow_job:
    doc: One job of a flow.
    fields:
      - {name: route, type: string, doc: "Its queue."}
      - {name: id, type: string, doc: "Its ID in decimal digits, which is unique in the tenant."}
      - {name: state, type: string, values: [unknown, ready, delayed, blocked, running, dead, completed, cancelled], doc: "What has become of it."}
      - {name: attempts, type: u32, doc: "Its failed attempts, while it is in its queue."}
      - {name: last_error, type: string, optional: true, doc: "Why its last attempt failed, or why it is dead."}
      - {name: awaited_step, type: string, optional: true, doc: "The step that it waits for, or died of."}
      - {name: failing, type: bool, optional: true, doc: "True if it is delayed because it waits for its next attempt after a failure."}
      - {name: diverged, type: bool, optional: true, doc: "True if it is delayed because its last run has diverged from its journal."}
      - {name: cancel_requested, type: bool, optional: true, doc: "True if it is unfinished or a dead letter, and a graceful cancel was requested."}
      - {name: restarts, type: u64, optional: true, doc: "How often its flow has restarted, while it is unfinished or a dead letter."}
      - {name: died_of_step, type: bool, optional: true, doc: "True if it is dead because that step is broken."}
      - {name: cause, type: bool, optional: true, doc: "True for the first five dead and the first five cancelled jobs that break the flow."}
      - {name: history_kept, type: bool, optional: true, doc: "True if the requested job has finished, and keep_history has kept this one."}
      - {name: sent_at, type: string, optional: true, doc: "If the requested job has finished and this one has a record: when the broker accepted it, RFC 3339."}
      - {name: finished_at, type: string, optional: true, doc: "Likewise, when it was completed or cancelled."}
      - {name: dependents, type: u32, doc: "Steps of other jobs that it belongs to."}
      - {name: step_count, type: u32, doc: "Its steps."}
      - {name: steps, type: list<flow_step>, doc: "In the order of creation: all of the requested job, and otherwise the last ten, the awaited one and those with a listed job."}
  flow_step:
    doc: One step of a job.
    fields:
      - {name: name, type: string, doc: "Its name."}
      - {name: state, type: string, values: [open, done, broken], doc: "Its state."}
      - {name: created_at, type: string, optional: true, doc: "When it was first stored, RFC 3339. For a checkpoint, that is when its function returned."}
      - {name: done_at, type: string, optional: true, doc: "When a value, a failure or its deadline ended it, if that came after its creation, RFC 3339."}
      - {name: value, type: string, optional: true, doc: "With the parameter values, the first 200 bytes of its value in base64."}
      - {name: value_size, type: u64, optional: true, doc: "With the parameter values, the bytes of the complete value."}
      - {name: failure, type: string, optional: true, doc: "With the parameter values, the type of its error and the reason."}
      - {name: deadline, type: string, optional: true, doc: "When its sleep or timeout ends, RFC 3339."}
      - {name: timed_out, type: bool, optional: true, doc: "True if its deadline has ended it."}
      - {name: has_value, type: bool, optional: true, doc: "True if a checkpoint or a signal has given it a value."}
      - {name: has_failure, type: bool, optional: true, doc: "True if its function has failed, and the handler has acted on that."}
      - {name: cancelled, type: bool, optional: true, doc: "True if a graceful cancel has ended it."}
      - {name: any, type: list<string>, optional: true, doc: "The steps of which it waits for one."}
      - {name: children, type: bool, optional: true, doc: "True if its jobs are children, and not named by after."}
      - {name: allow_failure, type: bool, optional: true, doc: "True if dead and cancelled jobs count as ended."}
      - {name: job_count, type: u32, doc: "Its jobs."}
      - {name: completed, type: u32, doc: "Those that have completed."}
      - {name: failed, type: u32, doc: "Those that are dead or cancelled."}
      - {name: jobs, type: list<string>, doc: "The IDs of those that the flow lists, in the order of sending."}
  suspended_jobs:
    doc: Jobs that wait for a step, by what they wait for.
    fields:
      - {name: jobs, type: u64, doc: "Those that wait for other jobs."}
      - {name: time, type: u64, doc: "Those that sleep, or wait for a signal with a timeout."}
      - {name: signal, type: u64, doc: "Those that wait for a signal without a timeout."}
  dead_letter:
    doc: One dead-lettered message.
    fields:
      - {name: route, type: string, doc: "Concrete route."}
      - {name: id, type: string, doc: "Its id in decimal digits."}
      - {name: attempts, type: u32, doc: "The attempts that it has used."}
      - {name: due_at, type: string, doc: "When it was first ready, RFC 3339."}
      - {name: body, type: string, doc: "Its body in base64."}
      - {name: reason, type: string, doc: "Why it was rejected, why its last attempt failed, or expired. It is a worker's text, and may be empty."}
      - {name: causes, type: string, optional: true, doc: "The errors that its latest failure wraps or groups, one on each line. They are a worker's text."}
      - {name: sent_at, type: string, doc: "When the broker accepted it, RFC 3339."}
      - {name: headers, type: list<message_header>, doc: "The headers that it was sent with."}
      - {name: corrupt, type: bool, optional: true, doc: "True if the stored message cannot be read. Its body and headers are then empty."}
      - {name: size, type: u64, doc: "Bytes of its body."}
      - {name: large_body, type: bool, optional: true, doc: "True if the body is larger than one record and left out, because of the parameter large_bodies or because it is corrupt. The member body is then empty."}
      - {name: has_attachment, type: bool, optional: true, doc: "True if it has an attachment."}
      - {name: attachment_size, type: u64, optional: true, doc: "Bytes of its attachment."}
      - {name: priority, type: string, optional: true, doc: "Its priority in decimal digits, with a sign if it is negative."}
      - {name: group, type: string, optional: true, doc: "Its group."}
      - {name: unique, type: string, optional: true, doc: "Its unique key."}
      - {name: superseded, type: bool, optional: true, doc: "True if it is a dead letter, and a newer job with its unique key has completed."}
  message_header:
    doc: One header of a message or record.
    fields:
      - {name: name, type: string, doc: "The name."}
      - {name: value, type: string, doc: "The value."}
  stream:
    doc: One resource.
    fields:
      - {name: route, type: string, doc: "Concrete route."}
      - {name: first, type: u64, doc: "Offset of the oldest record that is kept."}
      - {name: next, type: u64, doc: "The last readable offset plus one."}
      - {name: bytes, type: u64, doc: "Bytes of bodies, metadata, discriminators and headers."}
      - {name: oldest_seconds, type: seconds, doc: "Age of the oldest record."}
      - {name: max_age_seconds, type: seconds, optional: true, doc: "The age at which a record is removed, by the operator's rules or the stream's own limit."}
      - {name: max_bytes, type: u64, optional: true, doc: "The size above which the oldest records are removed, by the operator's rules or the stream's own limit."}
  retention_settings:
    doc: A listing.
    fields:
      - {name: settings, type: list<retention_setting>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
      - {name: next, type: string, optional: true, doc: "If truncated, the parameter after of the next page."}
  retention_setting:
    doc: "The limits that a client has set for one stream. A stricter rule of the operator overrides them."
    fields:
      - {name: route, type: string, doc: "Concrete route."}
      - {name: max_age_seconds, type: seconds, optional: true, doc: "The age at which a record is removed."}
      - {name: max_bytes, type: u64, optional: true, doc: "The size above which the oldest records are removed."}
  stream_consumer:
    doc: One consumer, which feeds a queue from streams.
    fields:
      - {name: queue, type: string, doc: "The route of its queue."}
      - {name: selector, type: string, doc: "Its streams."}
      - {name: order, type: string, values: [stream, none], doc: "Whether the jobs of each stream run one at a time, in order."}
      - {name: types, type: list<string>, optional: true, doc: "The only types that make a job."}
      - {name: except_types, type: list<string>, optional: true, doc: "The types that make no job."}
      - {name: type_prefix, type: string, optional: true, doc: "What a type must start with."}
      - {name: window, type: u32, doc: "The most unfinished jobs."}
      - {name: state, type: string, values: [reading, window_full, queue_full, corrupt], doc: "Whether it reads, or why it has stopped."}
      - {name: reason, type: string, optional: true, doc: "The limit or error at which it has stopped."}
      - {name: stopped_seconds, type: seconds, doc: "How long a record has waited without any job being made. It is 0 if the window of a paused queue is full, and restarts with the broker."}
      - {name: position, type: u64, doc: "The first offset of the selector's scope that it has not examined."}
      - {name: unread, type: u64, doc: "Offsets that it has not examined or has passed, including those that will not match."}
      - {name: unfinished, type: u64, doc: "Unfinished jobs of its queue."}
      - {name: lag, type: u64, doc: "The sum of unread and unfinished."}
      - {name: lag_seconds, type: seconds, optional: true, doc: "The age of the record of its first unfinished job, or of the next unread record if that is older."}
      - {name: removed, type: u64, doc: "Offsets that retention or deletion removed before it read them."}
      - {name: retention_percent, type: u32, doc: "The largest part of a stream's age or size limit that unread records take. At 100 they are removed. It is a few seconds old, and a size is estimated."}
      - {name: passed_streams, type: u32, optional: true, doc: "Streams that have their share of the window, so that it passes their records and catches up later."}
      - {name: passed_offsets, type: u64, optional: true, doc: "The part of unread that belongs to those streams."}
      - {name: furthest_passed, type: string, optional: true, doc: "The route of the stream with the most passed offsets."}
  schedule:
    doc: One definition.
    fields:
      - {name: route, type: string, doc: "Concrete route."}
      - {name: cron, type: string, doc: "Its cron expression."}
      - {name: mode, type: string, doc: "broadcast, single or queue."}
      - {name: time_zone, type: string, doc: "The zone in which the expression is read."}
      - {name: queue, type: string, optional: true, doc: "The queue that gets its jobs."}
      - {name: missed, type: string, optional: true, doc: "With a queue: once, all or skip."}
      - {name: group, type: string, optional: true, doc: "The group of its jobs."}
      - {name: unique, type: string, optional: true, doc: "The unique key of its jobs."}
      - {name: misses, type: u64, doc: "Occurrences that got no job. Without a queue, those that no subscriber took in this lifetime of the broker."}
      - {name: next_at, type: string, doc: "Its next occurrence, RFC 3339."}
      - {name: last_at, type: string, optional: true, doc: "Its last occurrence in this lifetime of the broker, RFC 3339."}
  changed:
    doc: The result of a change.
    fields:
      - {name: count, type: u64, doc: "Messages or records."}
      - {name: bytes, type: u64, doc: "Their bytes."}
      - {name: skipped, type: u64, optional: true, doc: "Dead letters that were not requeued, because another job has their unique key or that of their flow, their step is still broken, or they are superseded."}
      - {name: skipped_broken, type: u64, optional: true, doc: "Those of the skipped whose step is still broken."}
      - {name: skipped_superseded, type: u64, optional: true, doc: "Those of the skipped for whose unique key a newer job has completed. A retry that names their IDs requeues them."}
      - {name: delayed, type: u64, optional: true, doc: "Requeued dead letters that still wait for the time that a send or a reschedule chose. They are part of count."}
      - {name: ready_at, type: string, optional: true, doc: "When the first of those is due, RFC 3339."}
      - {name: freed, type: u64, optional: true, doc: "With free_slots, the cancelled jobs whose slots were freed. They are not part of count."}
      - {name: id, type: string, optional: true, doc: "After a send or a rerun, the job's ID, or that of the unfinished job which has its unique key."}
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
  attachment_status:
    doc: Totals of files and pipes.
    fields:
      - {name: files, type: u64, doc: "Complete files, including those that wait for the sweep."}
      - {name: bytes, type: u64, doc: "Size of complete and unfinished files."}
      - {name: missing, type: u64, doc: "Files that stored data names and that the data directory lacks."}
      - {name: uploads, type: u64, doc: "Unfinished files."}
      - {name: pipes, type: u64, doc: "Open pipes."}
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
      - {name: blocked, type: u64, optional: true, doc: "Messages that wait for another with their group or unique key, or for a step."}
      - {name: suspended, type: suspended_jobs, optional: true, doc: "Those of the blocked messages that wait for a step."}
      - {name: waiting_for_room, type: u64, optional: true, doc: "Those of the delayed messages that wait for room for a step, a result or a send."}
      - {name: diverged, type: u64, optional: true, doc: "Jobs whose last run has diverged from their flow's journal."}
      - {name: paused, type: u64, optional: true, doc: "Queues that are paused."}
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
  cluster:
    doc: A cluster as one node sees it.
    fields:
      - {name: id, type: string, doc: "The cluster's id; empty until this node has joined."}
      - {name: node, type: string, doc: Name of the node that answers.}
      - {name: state, type: string, values: [joining, follower, leaderless, taking_over, leader, draining], doc: State of that node.}
      - {name: leader, type: string, doc: "Name of the leader; empty if none is known."}
      - {name: term, type: u64, doc: The Raft term.}
      - {name: commit, type: u64, doc: Index of the last entry known to be committed.}
      - {name: applied, type: u64, doc: Index of the last entry that this node has applied.}
      - {name: format, type: u64, doc: The data format in use.}
      - {name: quorum, type: bool, doc: Whether this node reaches a majority of the voters.}
      - {name: not_ready, type: string, optional: true, doc: "Why this node's /readyz answers 503; absent while it is ready."}
      - {name: nodes, type: list<cluster_node>, doc: "Members and configured nodes, by name."}
      - {name: differences, type: list<cluster_difference>, doc: "The clocks and settings in which reachable nodes differ from the others, by node."}
      - {name: retention_paused, type: bool, doc: "Whether stream retention is paused, because no majority has the leader's rules."}
      - {name: refusals, type: list<cluster_refusal>, optional: true, doc: "The nodes that are kept out of the cluster, or that reject this node, by name."}
  cluster_refusal:
    doc: "Why a node is not a member. A rejected connection is listed until one succeeds, or for 10 minutes unless the node is configured and missing."
    fields:
      - {name: node, type: string, doc: "Name of that node; empty if its TLS failed before it gave one."}
      - {name: message, type: string, doc: A human-readable description with the reason.}
  cluster_difference:
    doc: A setting or a wall clock in which one node differs from the others.
    fields:
      - {name: node, type: string, doc: Name of that node.}
      - {name: group, type: string, doc: "What it concerns: clock, authentication, families, retention, quotas, limits, domains, listeners or zone_data."}
      - {name: setting, type: string, doc: "Name of the setting or limit, or wall_clock or time_zones."}
      - {name: message, type: string, doc: A human-readable description.}
  cluster_node:
    doc: One node of a cluster. Figures are the last that it reported.
    fields:
      - {name: name, type: string, doc: Its name in cluster_nodes.}
      - {name: id, type: string, doc: "Id of its data directory; empty if unknown."}
      - {name: address, type: string, doc: Where other nodes reach it.}
      - {name: role, type: string, values: [leader, voter, learner, absent], doc: "A learner is catching up and does not vote. An absent node is configured but not a member."}
      - {name: reachable, type: bool, doc: Whether the answering node reaches it.}
      - {name: applied, type: u64, doc: Index of the last entry that it has applied.}
      - {name: lag, type: u64, doc: Committed entries that it has yet to apply.}
      - {name: missing_files, type: u64, doc: Attachment files that its data names and that it has yet to fetch.}
      - {name: free_bytes, type: u64, doc: Free space on its file system.}
      - {name: format, type: u64, doc: The newest data format that its program knows.}
      - {name: version, type: string, doc: Version of its program.}
  cluster_checksum:
    doc: A checksum of one node's data.
    fields:
      - {name: applied, type: u64, doc: Index of the last entry that the data includes.}
      - {name: sha256, type: string, pattern: "^[0-9a-f]{64}$", doc: SHA-256 of the replicated data.}
  cluster_handover:
    doc: A handover that has begun.
    fields:
      - {name: node, type: string, doc: The node that is to lead.}
  rpc_routes:
    doc: One page of a listing.
    fields:
      - {name: routes, type: list<rpc_route>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
      - {name: next, type: string, optional: true, doc: "If truncated, the parameter after of the next page."}
  rpc_route:
    doc: "The workers of one pattern, or a route whose calls have lost their workers."
    fields:
      - {name: pattern, type: string, doc: "The pattern or route."}
      - {name: workers, type: u64, doc: "Registrations with exactly this pattern."}
      - {name: credit, type: u64, doc: "The number of concurrent calls that they accept."}
      - {name: running, type: u64, doc: "Their running calls."}
      - {name: waiting, type: u64, doc: "Waiting calls that match. A call counts for every pattern that it matches."}
      - {name: oldest_seconds, type: seconds, doc: "How long the oldest of those has waited."}
  connector_list:
    doc: One page of a listing.
    fields:
      - {name: connectors, type: list<connector>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
      - {name: next, type: string, optional: true, doc: "If truncated, the parameter after of the next page."}
  connector:
    doc: "The last report of a connector. Any client that can write its KV value chooses these strings."
    fields:
      - {name: name, type: string, doc: "Its name."}
      - {name: state, type: string, doc: "waiting (for a runner), connecting, running, retrying, stopped, drained, or invalid if the value is no report."}
      - {name: reason, type: string, doc: "Why it is not running, or why a message was last retried. It may be empty."}
      - {name: stale, type: bool, doc: "True if no runner has reported within 15 seconds, so that the other members may be out of date."}
      - {name: updated_at, type: string, doc: "When it was reported, RFC 3339, by the runner's clock. Empty if that is unknown."}
      - {name: runner, type: string, doc: "The host and process that reported it."}
      - {name: role, type: string, doc: "source (into the queue) or sink (out of it)."}
      - {name: kind, type: string, doc: "The foreign system, such as mqtt."}
      - {name: endpoint, type: string, doc: "The endpoint's name in the runner's file."}
      - {name: queue, type: string, doc: "The queue's route."}
      - {name: delivery, type: string, doc: "What the current connection achieves: at_most_once or at_least_once. Empty without a connection, like the next two."}
      - {name: level, type: string, doc: "none, accepted, stored or replicated."}
      - {name: duplicates, type: string, doc: "possible or suppressed."}
      - {name: duplicate_window_ms, type: u64, optional: true, doc: "For how long after a message its duplicates are suppressed. Absent if they are possible, or if the window is unknown."}
      - {name: assumes, type: string, optional: true, doc: "What the guarantee depends on in this connection, beyond what the definition's check lists, such as a length limit that drops messages."}
      - {name: lag, type: u64, doc: "Messages that wait to be moved."}
      - {name: lag_precision, type: string, doc: "exact, at_least, or unknown if the source does not report its lag."}
      - {name: moved, type: u64, doc: "Messages that it has moved, including repeats."}
      - {name: dead, type: u64, doc: "Messages that it has made dead letters."}
      - {name: retried, type: u64, doc: "Failed connections and failed attempts to send a message."}
      - {name: rejected, type: u64, optional: true, doc: "Requests that a webhook source has answered with 4xx, for example for a wrong signature."}
  session_list:
    doc: One page of a listing.
    fields:
      - {name: sessions, type: list<session>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
      - {name: next, type: string, optional: true, doc: "If truncated, the parameter after of the next page."}
  session:
    doc: "One client session. The SDK, service and owner names are the client's own claims."
    fields:
      - {name: id, type: string, pattern: "^[0-9a-f]{16}$", doc: "Its incarnation, as in holder_incarnation of its leases."}
      - {name: family, type: u32, doc: "Its tenant, or 0 until it has authenticated."}
      - {name: state, type: string, values: [connected, paused, retained], doc: "paused while it is not read because its replies are backed up; retained while its leases outlast its connection."}
      - {name: listener, type: string, doc: "Name of the listener that accepted it."}
      - {name: transport, type: string, doc: "Transport of its connection."}
      - {name: address, type: string, doc: "The peer's address."}
      - {name: sdk, type: string, doc: "The SDK's name in CLIENT_HELLO, or empty."}
      - {name: sdk_version, type: string, doc: "The SDK's version in CLIENT_HELLO, or empty."}
      - {name: service, type: string, doc: "The name in SESSION_METADATA, or empty."}
      - {name: identity, type: string, doc: "What it proved to a listener with auth peer, or the subject of its JWT cut to service_name_max bytes. Empty for an anonymous session."}
      - {name: age_seconds, type: seconds, doc: "Time since its connection was accepted."}
      - {name: owners, type: list<string>, doc: "Up to four owner IDs of its most recent leases, sorted."}
      - {name: holds, type: holds, doc: "What it holds."}
  holds:
    doc: Counts of what a session holds.
    fields:
      - {name: leases, type: u64, doc: "Held leases."}
      - {name: lease_waits, type: u64, doc: "Leases that it waits for."}
      - {name: messages, type: u64, doc: "Reserved queue messages."}
      - {name: receives, type: u64, doc: "Requests that wait for a queue message."}
      - {name: transactions, type: u64, doc: "Open KV transactions."}
      - {name: append_sessions, type: u64, doc: "Open append sessions."}
      - {name: workers, type: u64, doc: "RPC worker registrations."}
      - {name: calls, type: u64, doc: "RPC calls that it is serving."}
      - {name: subscriptions, type: u64, doc: "Subscriptions in all domains."}
  session_holdings:
    doc: A session with what it holds.
    fields:
      - {name: session, type: session, doc: "The session."}
      - {name: holdings, type: list<holding>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
  holding:
    doc: One thing that a session holds or waits for.
    fields:
      - {name: kind, type: string, values: [lease, lease_wait, message, receive, transaction, append_session, worker, subscription], doc: "What it is."}
      - {name: route, type: string, doc: "Its route, selector or pattern."}
      - {name: detail, type: string, doc: "The owner ID of a lease, the ID of a message or the mode of a transaction; otherwise empty."}
  overview:
    doc: The health of a broker.
    fields:
      - {name: health, type: string, values: [ok, warning, critical], doc: "The highest severity of the findings, or ok without any."}
      - {name: findings, type: list<finding>, doc: "What needs attention, critical findings first."}
      - {name: limits, type: list<limit_use>, doc: "The five fullest limits of the process, and of each tenant."}
  finding:
    doc: Something that needs attention.
    fields:
      - {name: severity, type: string, values: [warning, critical], doc: "critical if requests are being rejected or data is at risk."}
      - {name: kind, type: string, values: [state, storage, limit, dead_letters, slow_clients, failing_jobs, stranded_jobs, stalled_jobs, unread_records, stopped_consumers, ending_gaps], doc: "What it concerns."}
      - {name: message, type: string, doc: "A human-readable description."}
  limit_use:
    doc: The use of one limit.
    fields:
      - {name: family, type: u32, doc: "The tenant that it applies to, or 0 for the whole process."}
      - {name: name, type: string, doc: "Name of the limit or setting."}
      - {name: used, type: u64, doc: "How much is in use. For a limit on each queue or domain, by the fullest one."}
      - {name: limit, type: u64, doc: "Value of the limit."}
  history:
    doc: Recent traffic.
    fields:
      - {name: samples, type: list<sample>, doc: "Consecutive intervals."}
  sample:
    doc: "The traffic of one interval. Quantiles are interpolated from the metrics' histograms, and are 0 without observations."
    fields:
      - {name: number, type: u64, doc: "Counts from 1 in each lifetime of the broker."}
      - {name: at, type: string, doc: "The end of the interval, RFC 3339."}
      - {name: seconds, type: seconds, doc: "Its length."}
      - {name: fsyncs, type: u64, doc: "Group commits of the store."}
      - {name: fsync_p99_seconds, type: seconds, doc: "The 99th percentile of their duration."}
      - {name: domains, type: list<domain_sample>, doc: "The domains that had requests, by name."}
  domain_sample:
    doc: "One domain's traffic in an interval."
    fields:
      - {name: domain, type: string, doc: "Its name."}
      - {name: requests, type: u64, doc: "Requests, including rejected ones."}
      - {name: failures, type: u64, doc: "Rejected requests."}
      - {name: p50_seconds, type: seconds, doc: "The median of fitz_DOMAIN_latency_seconds."}
      - {name: p99_seconds, type: seconds, doc: "Its 99th percentile."}
  kv_keys:
    doc: One page of a listing.
    fields:
      - {name: keys, type: list<kv_key>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
      - {name: next, type: string, optional: true, doc: "If truncated, the parameter after of the next page."}
  kv_key:
    doc: One key.
    fields:
      - {name: key, type: string, doc: "The key in base64."}
      - {name: value, type: string, doc: "Its value in base64, cut to max_bytes."}
      - {name: size, type: u64, doc: "Bytes of the complete value."}
      - {name: version, type: string, doc: "Its version in decimal digits."}
      - {name: expires_at, type: string, optional: true, doc: "When it expires, RFC 3339."}
      - {name: large_value, type: bool, optional: true, doc: "True if the value is larger than one record. The member value is then empty, and a client can read it."}
      - {name: has_attachment, type: bool, optional: true, doc: "True if it has an attachment."}
      - {name: attachment_size, type: u64, optional: true, doc: "Bytes of its attachment."}
  queue_messages:
    doc: One page of a listing.
    fields:
      - {name: messages, type: list<queue_message>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
      - {name: next, type: string, optional: true, doc: "If truncated, the parameter after of the next page."}
  queue_message:
    doc: One message of a queue.
    fields:
      - {name: id, type: string, doc: "Its ID in decimal digits."}
      - {name: state, type: string, values: [ready, delayed, blocked, reserved, dead], doc: "Its state."}
      - {name: attempts, type: u32, doc: "Its failed attempts."}
      - {name: sent_at, type: string, doc: "When the broker accepted it, RFC 3339."}
      - {name: ready_at, type: string, optional: true, doc: "When the delay of a delayed message ends, RFC 3339."}
      - {name: session, type: string, optional: true, doc: "ID of the session that has reserved it."}
      - {name: size, type: u64, doc: "Bytes of the complete body."}
      - {name: body, type: string, doc: "Its body in base64, cut to max_bytes."}
      - {name: headers, type: list<message_header>, doc: "The headers that it was sent with."}
      - {name: last_error, type: string, doc: "Why its last attempt failed, or why it is dead. It is a worker's text, and may be empty."}
      - {name: causes, type: string, optional: true, doc: "The errors that its latest failure wraps or groups, one on each line. They are a worker's text."}
      - {name: corrupt, type: bool, optional: true, doc: "True if the stored message cannot be read. Its body and headers are then empty."}
      - {name: large_body, type: bool, optional: true, doc: "True if the body is larger than one record. The member body is then empty, and a client can read it."}
      - {name: has_attachment, type: bool, optional: true, doc: "True if it has an attachment."}
      - {name: attachment_size, type: u64, optional: true, doc: "Bytes of its attachment."}
      - {name: priority, type: string, optional: true, doc: "Its priority in decimal digits, with a sign if it is negative."}
      - {name: group, type: string, optional: true, doc: "Its group."}
      - {name: unique, type: string, optional: true, doc: "Its unique key."}
      - {name: progress, type: string, optional: true, doc: "What the handler of a reserved message has last reported."}
      - {name: held_slot, type: bool, optional: true, doc: "True if it is reserved although its worker's session has ended."}
      - {name: error_pattern, type: string, optional: true, doc: "Only in a search: its last error and that error's causes, with # in place of numbers and IDs."}
      - {name: in_flow, type: bool, optional: true, doc: "True if it has steps, or belongs to a step of another job."}
      - {name: awaited_step, type: string, optional: true, doc: "The step that it waits for, or died of."}
      - {name: waits, type: list<job_wait>, optional: true, doc: "Every cause for which it waits."}
      - {name: superseded, type: bool, optional: true, doc: "True if it is a dead letter, and a newer job with its unique key has completed."}
      - {name: cancel_requested, type: bool, optional: true, doc: "True if it is unfinished or a dead letter, and a graceful cancel was requested."}
      - {name: restarts, type: u64, optional: true, doc: "How often its flow has restarted, while it is unfinished or a dead letter."}
  job_wait:
    doc: One cause for which a job waits.
    fields:
      - {name: cause, type: string, doc: "One of delay, backoff, diverged, room, step, dead_letter, group, unique_key, group_paused, group_rate, failover, paused, concurrency, rate, no_worker, stranded and backlog. A later release may add causes."}
      - {name: held_by, type: string, optional: true, doc: "The ID of the job that it waits for, in decimal digits."}
      - {name: not_before, type: string, optional: true, doc: "When this cause ends, RFC 3339."}
  stream_records:
    doc: One page of a listing.
    fields:
      - {name: records, type: list<stream_record>, doc: "The items."}
      - {name: truncated, type: bool, doc: "Whether there are more than the limit."}
      - {name: next, type: string, optional: true, doc: "If truncated, the parameter before of the next page."}
  stream_record:
    doc: One record of a stream.
    fields:
      - {name: offset, type: u64, doc: "Its offset in the stream."}
      - {name: created_at, type: string, doc: "When it was committed, RFC 3339."}
      - {name: discriminator, type: string, doc: "Its type, or empty."}
      - {name: headers, type: list<message_header>, optional: true, doc: "Its headers, if it has any."}
      - {name: metadata, type: string, doc: "Its metadata in base64, cut to max_bytes."}
      - {name: body, type: string, doc: "Its body in base64, cut to max_bytes."}
      - {name: size, type: u64, doc: "Bytes of the complete body."}
      - {name: large_body, type: bool, optional: true, doc: "True if the body is larger than one record. The member body is then empty, and a client can read it."}
      - {name: has_attachment, type: bool, optional: true, doc: "True if it has an attachment."}
      - {name: attachment_size, type: u64, optional: true, doc: "Bytes of its attachment."}
  revocations:
    doc: The revocations of a tenant.
    fields:
      - {name: revocations, type: list<revocation>, doc: "The items."}
  revocation:
    doc: A revoked subject or token id.
    fields:
      - {name: claim, type: string, values: [sub, jti], doc: "The claim that is compared."}
      - {name: value, type: string, doc: "Its value."}
      - {name: revoked_at, type: string, doc: "When it was revoked, RFC 3339."}
      - {name: ends_at, type: string, optional: true, doc: "When the revocation ends, RFC 3339. Absent if it stays until it is removed."}
  revoked:
    doc: The result of a revocation.
    fields:
      - {name: revocation, type: revocation, doc: "The revocation as it is stored."}
      - {name: sessions, type: u64, doc: "Sessions that were closed."}
      - {name: durable, type: bool, doc: "False if the storage is memory, so that a restart undoes the revocation."}
      - {name: token_ids, type: token_ids, optional: true, doc: "Only for a token id: whether the tenant's JWTs have one."}
  token_ids:
    doc: How many of the JWTs that a tenant's clients have connected with had an id, since the broker started or became the leader.
    fields:
      - {name: claim, type: string, doc: "The setting token_id_claim."}
      - {name: present, type: u64, doc: "JWTs with an id."}
      - {name: absent, type: u64, doc: "JWTs without one, which only a revocation of their subject covers."}
  page_access:
    doc: How the console gets a session.
    fields:
      - {name: auth, type: string, values: [anonymous, token, none], doc: "Whether its CONNECT needs a client JWT; none if the page gets no session."}
      - {name: problem, type: string, optional: true, doc: Why the page gets no session.}
      - {name: anonymous_family, type: u32, doc: Tenant of anonymous sessions.}
      - {name: admin_token, type: string, values: [none, optional, required], doc: "none if the broker has no admin token; optional if only content and changes need it (admin_open_reads)."}
      - {name: name, type: string, optional: true, doc: "The name of the request's admin token, if it has one."}
      - {name: role, type: string, optional: true, values: [metrics, viewer, operator, admin], doc: "That token's role. In fitzd dev, every request has the role admin."}
      - {name: family, type: u32, optional: true, doc: "The only tenant that the token may see and change. Absent if it is for all."}
      - {name: family_names, type: list<family_name>, optional: true, doc: "The names of the tenants that the token may see, by number. The role metrics gets none."}
  family_name:
    doc: An entry of the setting family_names.
    fields:
      - {name: family, type: u32, doc: The tenant's number.}
      - {name: name, type: string, doc: Its name.}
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
