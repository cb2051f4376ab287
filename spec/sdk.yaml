# yaml-language-server: $schema=schema/sdk.schema.json
# What the five SDKs share: package names, naming, defaults, states. Whoever publishes under other names changes one line each.
packages:
  go: {module: github.com/fitzwire/fitz, import: github.com/fitzwire/fitz/generated/go/fitz, package: fitz}
  typescript: {package: "@fitzwire/client", import: "@fitzwire/client"}
  python: {package: fitzwire, import: fitzwire}
  rust: {package: fitzwire, import: fitzwire}
  dotnet: {package: Fitzwire.Client, namespace: Fitzwire}

acronyms: [id, ttl, kv, rpc, url, utf8, sdk, tcp, quic, http, json]      # cased as one word: OwnerID, ownerId, owner_id

environment:
  url: FITZ_URL
  doc: Address that a client connects to when none is given.
  command_line:                     # the SDKs read token_file when they are given no token, and see whether TLS is configured (W-25)
    token: {name: FITZ_TOKEN, doc: The JWT to authenticate with.}
    token_file: {name: FITZ_TOKEN_FILE, doc: File with the token.}
    authority_file: {name: FITZ_CA_FILE, doc: CA certificates in PEM to trust instead of the system's.}
    server_name: {name: FITZ_SERVER_NAME, doc: "The name to verify in the broker's certificate, instead of the address's host."}
    client_cert: {name: FITZ_CLIENT_CERT, doc: The client certificate in PEM.}
    client_key: {name: FITZ_CLIENT_KEY, doc: The client certificate's private key in PEM.}
    admin_url: {name: FITZ_ADMIN_URL, doc: Address of the broker's admin API.}

defaults:
  connect_timeout: {value: 10, unit: s}
  request_timeout: {bound: sdk_request_timeout_ms}
  max_frame: {bound: sdk_frame_recv_max}
  in_flight: {bound: sdk_in_flight_max}
  queue: {bound: sdk_queue_max}
  subscription_buffer: {bound: sdk_sub_buffer_max}
  body_max: {bound: sdk_body_max}
  transfers: {bound: sdk_attachments_max}
  outbox_messages: {bound: sdk_outbox_messages_max}
  outbox_bytes: {bound: sdk_outbox_bytes_max}
  acquire_wait: {bound: lease_wait_secs_max}
  acquire_ttl: {value: 30, unit: s}             # of the command line
  kill_after: {value: 2, unit: s}               # between SIGTERM and SIGKILL of a command whose lease is being lost
  release_timeout: {value: 5, unit: s}
  renew_fraction: {value: 3, unit: parts of the ttl, clause: L-96}
  renew_jitter: {value: 0.1, unit: part, clause: L-96}
  lost_margin_fraction: {value: 10, unit: parts of the ttl, clause: L-95}
  lost_margin_min: {value: 250, unit: ms, clause: L-95}
  lost_margin_max: {value: 5000, unit: ms, clause: L-95}
  drain_holder_factor: {value: 4, unit: times the close timeout, clause: L-108}   # how long a drain without a time limit waits for holders
  reconnect_backoff: {first: 250, cap: 5000, factor: 2, unit: ms, jitter: equal, reset_after_ms: 30000}
  retry_backoff: {first: 100, cap: 1000, factor: 2, unit: ms, jitter: equal, attempts: 3}
  reconcile_min: {bound: obs_reconcile_min_ms}
  reconcile_max: {bound: obs_reconcile_max_ms}
  reconcile_jitter: {value: 0.2, unit: part, clause: OB-41}
  token_backoff: {first: 1000, cap: 30000, factor: 2, unit: ms, jitter: equal, clause: A-05}
  outage_log_after: {value: 10, unit: s, clause: A-08}            # how long a client is without a session before it logs that
  outage_log_interval: {value: 60, unit: s, clause: A-08}         # between log records of one outage
  gap_backoff: {first: 250, cap: 5000, factor: 2, unit: ms, jitter: equal, reset_after_ms: 60000, clause: OB-43}
  rpc_concurrency: {value: 16, unit: calls, clause: P-44}
  contention_backoff: {first: 2, cap: 100, factor: 2, unit: ms, jitter: equal, clause: K-31}
  redelivery_backoff: {first: 1000, cap: 300000, factor: 2, unit: ms, jitter: equal, clause: Q-47}
  queue_reservation: {value: 30, unit: s, clause: Q-33}
  queue_concurrency: {value: 1, unit: calls, clause: Q-32}
  queue_keep_after: {value: 1000, unit: ms, clause: Q-33}         # how long a handler runs before its reservation is stored
  queue_timeout_grace: {value: 5000, unit: ms, clause: Q-34}      # how long a handler that has timed out may take to return
  queue_renew_max: {value: 10, unit: s, clause: Q-33}             # the longest time between two renewals
  queue_stall_factor: {value: 2, unit: times the stall, clause: Q-33}   # the reservation that a consumer asks for after a stall
  queue_raised_reservation_max: {value: 3600, unit: s, clause: Q-33}
  queue_stuck_log_interval: {value: 60, unit: s, clause: Q-32}
  queue_log_interval: {value: 10, unit: s, clause: Q-39}          # between log records of one kind from a consumer or an outbox
  stream_consumer_check_interval: {value: 30, unit: s, clause: PL-09}   # between the checks for a contract's stream consumer that is missing
  queue_fetch_pause: {value: 5, unit: s, clause: T-46}            # how long a job is snoozed after its body could not be fetched
  queue_step_pause: {value: 5, unit: s, clause: Q-155}            # how long a job is snoozed after a request for a step was interrupted
  queue_wait_join_max: {value: 3600, unit: s, clause: Q-157}      # how long a wait holds back for running steps
  queue_failure_join_max: {value: 30, unit: s, clause: Q-157}     # how long the outcome of a failed handler does
  flow_step_attempts: {value: 3, unit: attempts, clause: Q-171}   # how often a step's function is tried, unless the job has fewer attempts
  flow_step_backoff: {first: 500, cap: 30000, factor: 2, unit: ms, jitter: equal, clause: Q-171}   # the pauses between those tries
  flow_reaction_pause: {value: 50, unit: ms, clause: Q-172}       # in which another thread normally reacts to a result
  flow_patience: {value: 4, unit: s, clause: Q-231}               # how long a new call waits for a call of an earlier run, without progress
  flow_prompt_time: {value: 250, unit: ms, clause: Q-230}         # a call that follows the last result by more may have been caused by a timer
  flow_result_gap: {value: 1, unit: ms, clause: Q-232}            # between two results for other threads, so that the first wins a race
  flow_swallowed_errors_max: {bound: queue_steps_max}
  flow_test_timeout: {value: 30, unit: s, clause: Q-179}          # how long a test kit runs a flow
  flow_test_poll: {value: 10, unit: ms, clause: Q-179}            # how often it looks at the flow's jobs
  flow_test_skip_min: {value: 250, unit: ms, clause: Q-179}       # it does not skip a shorter time, or it might end the next wait instead
  queue_keyed_resend: {value: 10, unit: s, clause: Q-30}          # how long after its first write a send with a key may be resent
  result_keep: {value: 86400, unit: s}                            # how long a typed queue with a result type keeps a finished job
  redial_fraction: {value: 4, unit: parts of the time left, clause: K-39}   # the longest reconnect delay while a key is held
  redial_min: {value: 100, unit: ms, clause: K-39}                # but not less than this
  observer_page: {value: 500, unit: items, clause: OB-12}

messages:                           # what a flow's errors say after `step "NAME" `, or after `flow: ` if there is no step (Q-176)
  flow_during_wait: "begins during a wait. Wait for one thing after another, use first for one of several, use a step's timeout for a time limit, or send children for branches that wait"
  flow_unfinished_wait: "is a wait that was raced, cancelled or not awaited. Await it, give it a timeout, or use first for one of several"
  flow_after_suspension: "begins after a wait has suspended the job, so the code does not await that wait, and nothing more runs until it is done. Await it. To watch for a signal between steps, wait for it with a timeout"
  flow_background_wait: "has suspended the job while the flow's code waited for something else. Nothing runs until that wait is done, not even a timer. Await the wait, use its timeout, and put other pauses and requests into steps"
  flow_wait_in_thread: "has suspended the job from another goroutine or thread than the one that opened the flow. Nothing runs until that wait is done, not even a timer. Wait in the flow's own goroutine or thread, and use the wait's timeout"
  flow_timer_around_wait: "is a wait under a timer or in a race. Neither can end it, because no code runs while the job is suspended. Give the wait a timeout instead, or use first for one of several"
  flow_stray_branch: "has had its effect after the flow's code had continued without it, as after a failed Promise.all or gather. An undo may have missed it. Let all branches end first, with Promise.allSettled or asyncio.TaskGroup"
  flow_running_twice: "is already running. Put the item's ID into the names of concurrent steps"
  flow_unordered_repeat: "is used again outside the goroutine or thread that opened the flow, so its uses have no fixed order. Put the item's ID into the name"
  flow_inside_step: "is called inside the function of a step. Call it from the flow's own code"
  flow_name_taken: "has the name of another step, because the second use of a name counts as NAME#2. Use a name without #"
  flow_sent_twice: "is sent again before its wait. Send all its children in one call, or put the item's ID into the name"
  flow_sent_nothing: "has no children after its function. Pass the parent to the send, and send an empty batch if there are none"
  flow_sent_in_part: "has only the children of its function's first send, and no retry can add the others. Send them all in one batch or commit, and then send a new job or give this send another name"
  flow_waited_twice: "waits again for children that it has already waited for. Keep the first result, or send new children first"
  flow_results_too_early: "has no final results before its wait. Wait for it first"
  flow_other_kind: "has the name of another kind of call, as when a step and a wait share one. Give this call another name"
  flow_opened_twice: "a handler opens one flow. Put all steps into that flow"
  flow_diverged: "was called in an earlier run, and not in this one, so the job is delayed. Roll back the change, or say what it means with patched, added or removed. Put whatever can differ between runs into a step"
  flow_wait_after_removed: "has the name of a removed call, which would get its signal. Keep that call, or give this wait and its signals another name"
  flow_failed_gather: "would begin in a branch of a gather that has already failed, so an undo would miss it. Let all branches end first, with a TaskGroup or return_exceptions=True"
  flow_timer_beside_wait: "would suspend the job under a timer or beside a pause, but no code runs while it is suspended. Remove the timer or the pause, and use the wait's timeout"
  flow_unhandled_failure: "has failed, and nothing awaits that failure. Await every step, or catch its failure"
  flow_stored_failure: "The handler has acted on this failure, so a retry meets it again. Send a new job, or give the step a value with fitz queue signal --replace"
  flow_failure_held: "still runs, and the failure of another step waits for it. Give it a timeout"
  flow_still_running: "Its function did not return when it was cancelled, so its effect may yet happen"
  flow_cancelled: "was cancelled, because its job has a graceful cancel"

states:
  connection: [connecting, ready, reconnecting, draining, closed]
  observer: [starting, syncing, ready, stale, failed, closed]
  observer_reason: [disconnected, subscription_ended, broker_restarted, decode_error, no_recent_pass, failed, closed]
  observer_change: [reset, added, changed, removed, stale, fresh]
  lease: [held, released, lost]

telemetry:                          # what traces, metrics and events are called; the messaging conventions of OpenTelemetry are still marked Development
  system: fitz                      # value of the attribute system, and the first part of the name of every span
  operations:                       # what an error and a span belong to, beside the generated methods
    connect: {name: connect, doc: Open the first session of a client.}
    close: {name: close, doc: "Close a client and release its leases."}
    selector: {name: selector, doc: Parse a selector.}
    subscription: {name: subscription, doc: Read from a subscription or close it.}
    lease_acquire: {name: lease.acquire, doc: "Acquire a lease, including the time spent waiting."}
    lease_extend: {name: lease.extend, doc: Extend a lease.}
    lease_release: {name: lease.release, doc: Release a lease.}
    lease_list: {name: lease.list, doc: Ask for one page of a listing.}
    lease_subscribe: {name: lease.subscribe, doc: Register for changes.}
    lease_observe: {name: lease.observe, doc: Observe the leases that match a selector.}
    notice_publish: {name: notice.publish, doc: Publish a notice.}
    notice_flush: {name: notice.flush, doc: Wait until the broker has accepted or rejected earlier publishes.}
    notice_subscribe: {name: notice.subscribe, doc: Register for notices.}
    rpc_call: {name: rpc.call, doc: "Call a worker and receive its whole response."}
    rpc_serve: {name: rpc.serve, doc: Register a worker.}
    rpc_process: {name: rpc.process, doc: Run the handler of one call.}
    rpc_send: {name: rpc.send, doc: Send one response frame.}
    kv_view: {name: kv.view, doc: Run a read-only transaction.}
    kv_update: {name: kv.update, doc: Run a read-write transaction.}
    kv_get: {name: kv.get, doc: Read one key.}
    kv_put: {name: kv.put, doc: Set one key.}
    kv_insert: {name: kv.insert, doc: Set one key that is absent.}
    kv_delete: {name: kv.delete, doc: Remove one key.}
    kv_get_many: {name: kv.get_many, doc: Read several keys from one snapshot.}
    kv_changes: {name: kv.changes, doc: Wait for changes of a watched prefix.}
    kv_hold: {name: kv.hold, doc: "Hold a key, including the time spent waiting."}
    kv_release: {name: kv.release, doc: Release a held key.}
    commit: {name: commit, doc: "Change keys, streams and queues, all or nothing."}
    sync: {name: sync, doc: Wait until earlier changes have reached a level.}
    attachment_upload: {name: attachment.upload, doc: Write an attachment or a large body.}
    attachment_download: {name: attachment.download, doc: Read an attachment or a large body.}
    kv_subscribe: {name: kv.subscribe, doc: Subscribe to commit notifications.}
    queue_receive: {name: queue.receive, doc: Reserve messages.}
    queue_process: {name: queue.process, doc: Run the handler of one job.}
    queue_step: {name: step, doc: Run one try of the function of a flow's step.}
    queue_extend: {name: queue.extend, doc: Replace the expiry of a reservation.}
    queue_complete: {name: queue.complete, doc: Remove a reserved message.}
    queue_keep: {name: queue.keep, doc: Store or renew the reservation of a running handler.}
    queue_settle: {name: queue.settle, doc: "Complete, retry, reject, snooze or release messages."}
    queue_progress: {name: queue.progress, doc: Report how far a reserved job has come.}
    queue_outbox: {name: queue.outbox, doc: "Put a message into an outbox, or wait for its level."}
    queue_subscribe: {name: queue.subscribe, doc: Subscribe to queue notifications.}
    stream_append: {name: stream.append, doc: Store records in one commit.}
    stream_read: {name: stream.read, doc: Ask for one page of records.}
    stream_last: {name: stream.last, doc: Ask for the latest record.}
    stream_info: {name: stream.info, doc: Ask for the offsets of a resource.}
    stream_subscribe: {name: stream.subscribe, doc: Subscribe to commit notifications.}
    schedule_subscribe: {name: schedule.subscribe, doc: Subscribe to schedule occurrences.}
  operation_types:                  # the operations that move messages, by their value of the attribute operation_type
    send: [queue.send, queue.send_many, queue.submit, queue.submit_many, queue.outbox, stream.append, notice.publish]
    receive: [queue.receive, stream.read]
    process: [queue.process]
    settle: [queue.complete, queue.settle]
  spans:                            # a span is named by the system, a dot and its operation, and is a client span unless listed here
    kinds:
      producer: [queue.send, queue.send_many, queue.submit, queue.submit_many, queue.outbox, stream.append, notice.publish]
      consumer: [queue.process]
      server: [rpc.process]
    # These names end with a space and the route. Streams and notices often have a route per entity, which would make too many names.
    # The metrics of the same operations have the attribute destination, for up to sdk_metric_routes_max routes.
    route_in_name: [queue.send, queue.send_many, queue.submit, queue.submit_many, queue.outbox, queue.receive, queue.process, queue.complete, queue.settle]
    batches: [queue.send_many, queue.submit_many, queue.receive, stream.append, stream.read]     # they have the attribute batch_count
  attributes:                       # of spans and of metrics; an id is only in spans, and a token nowhere
    system: {name: messaging.system, doc: The name of the messaging system.}
    operation: {name: messaging.operation.name, doc: Name of the operation.}
    operation_type: {name: messaging.operation.type, doc: "What the operation does with messages: send, receive, process or settle."}
    destination: {name: messaging.destination.name, doc: "The route or selector. Metrics have it if the span's name does, and have _OTHER beyond sdk_metric_routes_max routes."}
    message_id: {name: messaging.message.id, doc: "The id of the job that a handler has, in spans only."}
    attempt: {name: messaging.fitz.message.attempt, doc: "The job's attempt, from 1, in spans only."}
    step_name: {name: messaging.fitz.step.name, doc: "The name of a flow's step, in spans only."}
    step_try: {name: messaging.fitz.step.try, doc: "The try of the step's function in this run, from 1, in spans only."}
    batch_count: {name: messaging.batch.message_count, doc: "How many messages a batch operation sent or received, in spans only."}
    server_address: {name: server.address, doc: Host of the broker.}
    server_port: {name: server.port, doc: Port of the broker.}
    error_type: {name: error.type, doc: "After a failure, the error's code, or its type if it has no code."}
  # The limits of the histograms' buckets, in seconds: those that the conventions advise (0.005 to 10), with more for local requests and long jobs.
  buckets: [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.075, 0.1, 0.25, 0.5, 0.75, 1, 2.5, 5, 7.5, 10, 30, 60, 300]
  metrics:                          # every SDK emits a metric unless it has sdks; with an empty list only the name is reserved
    operation_duration: {name: messaging.client.operation.duration, kind: histogram, unit: s, doc: Time of an operation.}
    process_duration: {name: messaging.process.duration, kind: histogram, unit: s, doc: Time of a handler.}
    sent_messages: {name: messaging.client.sent.messages, kind: counter, unit: "{message}", counts: [send], doc: Messages that the program tried to send.}
    consumed_messages: {name: messaging.client.consumed.messages, kind: counter, unit: "{message}", counts: [receive, process], doc: Jobs and records that were delivered to the program.}
    connection_state: {name: fitz.connection.state, kind: gauge, unit: "1", sdks: [], doc: "1 for the client's current state, 0 for the others."}
    reconnects: {name: fitz.reconnects, kind: counter, unit: "1", doc: Sessions that were opened after the first one.}
    requests_in_flight: {name: fitz.requests.in_flight, kind: gauge, unit: "1", sdks: [], doc: Requests that are sent and not answered.}
    subscription_dropped: {name: fitz.subscription.dropped, kind: counter, unit: "1", doc: Notifications that subscriptions lost.}
    lease_renewals: {name: fitz.lease.renewals, kind: counter, unit: "1", doc: Successful renewals.}
    lease_lost: {name: fitz.lease.lost, kind: counter, unit: "1", doc: Leases that were lost.}
    observer_state: {name: fitz.observer.state, kind: gauge, unit: "1", sdks: [], doc: "1 for the observer's current state, 0 for the others."}
    observer_staleness: {name: fitz.observer.staleness, kind: gauge, unit: s, sdks: [], doc: Time since the last complete listing of an observer.}
    observer_passes: {name: fitz.observer.passes, kind: counter, unit: "1", sdks: [dotnet], doc: Complete listings of observers.}
  events:                           # things that happen without being the result of a call
    connected: {name: fitz.connected, doc: A session was opened; the count is its number.}
    connection_lost: {name: fitz.connection_lost, doc: A session ended.}
    connect_failed: {name: fitz.connect_failed, doc: An attempt to connect failed; the count is how many in a row.}
    auth_rejected: {name: fitz.auth.rejected, doc: "The broker rejected the JWT of a client that was reconnecting or waiting for the broker; the error gives the reason."}
    connection_outage: {name: fitz.connection_outage, doc: "A client has been without a session for a long time and keeps trying; the count is how many attempts have failed."}
    connection_restored: {name: fitz.connection_restored, doc: A session was opened after a rejected JWT or an outage that was logged.}
    notice_rejected: {name: fitz.notice.rejected, doc: "The broker rejected a notice, so no subscriber gets it; the error gives the reason."}
    lease_renewed: {name: fitz.lease.renewed, doc: A lease or a held key was renewed.}
    lease_renew_failed: {name: fitz.lease.renew_failed, doc: A renewal failed and is retried until the deadline.}
    lease_lost: {name: fitz.lease.lost, doc: A lease or a held key was lost.}
    lease_release_failed: {name: fitz.lease.release_failed, doc: "A lease ended locally, and the broker may not know."}
    lease_late_grant: {name: fitz.lease.late_grant, doc: A grant arrived for an abandoned request and is released.}
    lease_leaked: {name: fitz.lease.leaked, doc: "A lease is still held, but the program no longer references it."}
    kv_key_permanent: {name: fitz.kv.key_permanent, doc: "A key that the client held or waits for has no holder and no TTL, so nobody can hold it until it is deleted."}
    subscription_lost: {name: fitz.subscription.lost, doc: A subscription ended or has a gap; the count is how many notifications were dropped.}
    observer_state: {name: fitz.observer.state, doc: An observer changed state; the error gives the cause.}
    rpc_handler_failed: {name: fitz.rpc.handler_failed, doc: A handler failed or panicked; the error is the handler's.}
    rpc_restore_failed: {name: fitz.rpc.restore_failed, doc: A worker could not register in a new session and is retrying.}
    queue_handler_failed: {name: fitz.queue.handler_failed, doc: A handler failed or panicked; the error is the handler's.}
    queue_request_failed: {name: fitz.queue.request_failed, doc: A consumer's request failed; any affected message is redelivered.}
    stream_records_removed: {name: fitz.stream.records_removed, doc: A reader passed over records that were removed before it read them; the count is how many.}
    stream_consumer_missing: {name: fitz.stream.consumer_missing, doc: "A worker waits for the jobs of a contract's stream consumer that does not exist, because the contract was not applied."}
    queue_result_ignored: {name: fitz.queue.result_ignored, doc: "A plain handler returned a value that is neither a string nor bytes, so it is not the job's result."}
    token_refresh_failed: {name: fitz.token.refresh_failed, doc: "The broker asked for a new JWT, and the token source failed or its JWT was rejected."}
    queue_handler_interrupted: {name: fitz.queue.handler_interrupted, doc: "A handler was cancelled, and its job is not completed."}
    queue_stalled: {name: fitz.queue.stalled, doc: "A blocked event loop or process missed a renewal, and the consumer raises its reservation."}
    queue_stuck: {name: fitz.queue.stuck, doc: Overdue handlers hold every slot of a consumer; the count is how many.}
    queue_consumer_failed: {name: fitz.queue.consumer_failed, doc: A consumer stopped with an error.}
    queue_step_overdue: {name: fitz.queue.step_overdue, doc: "A running step delays the failure of another, or its handler has stopped waiting for it, so it may run again."}
    outbox_resent: {name: fitz.outbox.resent, doc: An outbox resends messages that may already be stored; the count is how many.}
    outbox_abandoned: {name: fitz.outbox.abandoned, doc: An outbox abandoned messages that may not be stored; the count is how many.}
