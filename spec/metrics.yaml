# yaml-language-server: $schema=schema/metrics.schema.json
# Every metric of the broker. Labels never hold routes, owners or session numbers (lease.md section 13). Labels whose values are known from
# the beginning are exported from the beginning, so that a rate sees the first event.
metrics:
  broker:
    - {name: fitz_build_info, type: gauge, labels: [version, commit, spec], doc: "Build information as labels; the value is always 1."}
    - {name: fitz_start_time_seconds, type: gauge, doc: Unix time at which the broker started.}
    - {name: fitz_ready, type: gauge, doc: "1 while the broker accepts new sessions, and 0 during startup and shutdown."}
    - {name: fitz_connections, type: gauge, doc: "Connections and retained sessions, which count for connections_max."}
    - {name: fitz_connections_limit, type: gauge, doc: "The setting connections_max, or less if the OS allows too few file descriptors. At the limit, new connections wait in the listen backlog."}
    - {name: fitz_accept_pauses_total, type: counter, doc: Times that connections_max was reached and accepting paused.}
    - {name: fitz_accept_failures_total, type: counter, labels: [listener], doc: "Failed accept calls, for example when file descriptors run out."}
    - {name: fitz_preauth_evictions_total, type: counter, labels: [bound], doc: "Connections evicted before their first complete record, by the limit reached."}
    - {name: fitz_unread_resets_total, type: counter, doc: "Closed connections that were reset because the peer did not read or close."}
    - {name: fitz_log_dropped_lines_total, type: counter, doc: "Log lines dropped because the reader was gone or too slow."}
    - {name: fitz_upgrade_refusals_total, type: counter, labels: [reason], doc: "Rejected WebSocket upgrades, by reason origin or handshake."}
    - {name: fitz_admin_refusals_total, type: counter, labels: [reason], doc: "Admin requests rejected before routing, by reason host, origin or token."}
  lease:
    - {name: fitz_lease_requests_total, type: counter, labels: [operation], doc: "Lease requests, including those rejected as malformed, invalid, unauthorized or over a limit."}
    - {name: fitz_lease_failures_total, type: counter, labels: [operation, code], doc: "Rejected requests, by error code."}
    - {name: fitz_lease_latency_seconds, type: histogram, labels: [operation], buckets: [0.000002, 0.000005, 0.00001, 0.00002, 0.00005, 0.0001, 0.0002, 0.0005, 0.001, 0.005, 0.02, 0.1], doc: Time from the start of a request in the domain to its enqueued reply.}
    - {name: fitz_lease_held, type: gauge, doc: Leases held.}
    - {name: fitz_lease_waiters, type: gauge, doc: Requests waiting for a lease.}
    - {name: fitz_lease_subscriptions, type: gauge, labels: [kind], doc: Registrations by kind exact or wildcard.}
    - {name: fitz_lease_match_patterns_examined_total, type: counter, doc: Index probes and registrations examined for changes.}
    - {name: fitz_lease_list_identities_examined_total, type: counter, doc: Leases examined for LIST pages.}
    - {name: fitz_lease_list_items_total, type: counter, doc: Items returned on pages.}
    - {name: fitz_lease_notify_sent_total, type: counter, doc: NOTIFY and CHANGED frames enqueued.}
    - {name: fitz_lease_notify_dropped_total, type: counter, doc: NOTIFY and CHANGED frames dropped because an outbound queue was full.}
    - {name: fitz_lease_sub_ended_total, type: counter, doc: Registrations that the broker ended.}
    - {name: fitz_lease_list_cursor_resumes_total, type: counter, doc: Pages served from a kept snapshot.}
    - {name: fitz_lease_list_cursor_mismatches_total, type: counter, labels: [reason], doc: Rejected cursors.}
    - {name: fitz_lease_list_budget_exhausted_total, type: counter, labels: [bound], doc: Pages cut short by a work or size limit.}
    - {name: fitz_lease_list_snapshots, type: gauge, doc: Snapshots kept.}
    - {name: fitz_lease_list_evictions_total, type: counter, doc: Snapshots evicted at a limit.}
    - {name: fitz_lease_list_refused_total, type: counter, labels: [bound], doc: "Listings rejected because too many snapshots are retained."}
    - {name: fitz_lease_expired_total, type: counter, doc: Leases that expired.}
    - {name: fitz_lease_expiry_lag_seconds, type: histogram, buckets: [0.001, 0.005, 0.01, 0.02, 0.05, 0.1, 0.5, 1, 5], doc: Time from a deadline to the removal.}
    - {name: fitz_lease_waiter_timeouts_total, type: counter, doc: Queued acquires that timed out.}
    - {name: fitz_lease_fence_rejects_total, type: counter, doc: Requests with a wrong fencing token.}
    - {name: fitz_lease_cancelled_total, type: counter, doc: Waiting requests that were cancelled.}
    - {name: fitz_lease_families, type: gauge, doc: Families that have been used since the start.}
    - {name: fitz_lease_charged_bytes, type: gauge, doc: "Bytes charged to families for leases, waiters and registrations."}
    - {name: fitz_lease_mailbox_commands, type: gauge, doc: Requests waiting for the family lock.}
    - {name: fitz_lease_mailbox_bytes, type: gauge, doc: Bytes charged for requests waiting for the family lock.}
    - {name: fitz_lease_fanout_jobs, type: gauge, doc: Changes whose notifications are not all enqueued yet.}
  notice:
    - {name: fitz_notice_requests_total, type: counter, labels: [operation], doc: "Notice requests, including rejected ones."}
    - {name: fitz_notice_failures_total, type: counter, labels: [operation, code], doc: "Rejected requests by error code, including publishes that get no error frame."}
    - {name: fitz_notice_latency_seconds, type: histogram, labels: [operation], buckets: [0.000002, 0.000005, 0.00001, 0.00002, 0.00005, 0.0001, 0.0002, 0.0005, 0.001, 0.005, 0.02, 0.1], doc: Time from the start of a request in the domain until it releases the family lock.}
    - {name: fitz_notice_subscriptions, type: gauge, labels: [kind], doc: Registrations by kind exact or wildcard.}
    - {name: fitz_notice_match_steps_total, type: counter, doc: Index nodes and segments examined for publishes.}
    - {name: fitz_notice_notify_sent_total, type: counter, doc: NOTIFY frames enqueued.}
    - {name: fitz_notice_notify_dropped_total, type: counter, doc: NOTIFY frames dropped because an outbound queue was full.}
    - {name: fitz_notice_sub_ended_total, type: counter, doc: Registrations that the broker ended.}
    - {name: fitz_notice_charged_bytes, type: gauge, doc: Bytes charged to families for registrations.}
    - {name: fitz_notice_mailbox_commands, type: gauge, doc: Requests waiting for the family lock.}
    - {name: fitz_notice_mailbox_bytes, type: gauge, doc: Bytes charged for requests that wait and for unfinished publishes.}
    - {name: fitz_notice_fanout_jobs, type: gauge, doc: Publishes whose NOTIFY frames are not all enqueued yet.}
  rpc:
    - {name: fitz_rpc_requests_total, type: counter, labels: [operation], doc: "RPC requests, including rejected ones."}
    - {name: fitz_rpc_failures_total, type: counter, labels: [operation, code], doc: "Rejected requests and calls ended by the broker, by error code. Worker failures are not counted."}
    - {name: fitz_rpc_latency_seconds, type: histogram, labels: [operation], buckets: [0.00002, 0.0001, 0.0005, 0.002, 0.01, 0.05, 0.2, 1, 5, 30], doc: "Time from the start of a request in the domain to its reply, of a call to the last frame of its worker."}
    - {name: fitz_rpc_workers, type: gauge, labels: [kind], doc: Registrations by kind exact or wildcard.}
    - {name: fitz_rpc_free_credit, type: gauge, doc: Additional calls that the workers can accept.}
    - {name: fitz_rpc_waiting_calls, type: gauge, doc: Calls for which no worker has credit.}
    - {name: fitz_rpc_running_calls, type: gauge, doc: "Dispatched calls, cancelled ones included."}
    - {name: fitz_rpc_cancellations_total, type: counter, labels: [status], doc: "Calls cancelled by their callers, by result."}
    - {name: fitz_rpc_frames_dropped_total, type: counter, doc: Worker frames dropped because their call is unknown or cancelled.}
  storage:
    - {name: fitz_storage_open, type: gauge, doc: "1 while the store is open."}
    - {name: fitz_storage_flush_seconds, type: histogram, buckets: [0.0001, 0.0005, 0.001, 0.005, 0.02, 0.1, 0.5, 2, 10], doc: "Duration of a write, including its fsync."}
    - {name: fitz_storage_flush_batches, type: histogram, buckets: [1, 4, 16, 64, 256, 1024], doc: "Batches made durable by one fsync."}
    - {name: fitz_storage_writing_seconds, type: gauge, doc: "Elapsed time of the write in flight."}
    - {name: fitz_storage_pending_bytes, type: gauge, doc: "Bytes that count for storage_pending_bytes_max."}
    - {name: fitz_storage_bytes, type: gauge, doc: "The store's size on disk, or in memory with the setting storage memory."}
    - {name: fitz_storage_files, type: gauge, doc: "Files of the store."}
    - {name: fitz_storage_free_bytes, type: gauge, doc: "Free space on the file system, less the space reserved for the engine's manifest."}
    - {name: fitz_storage_reserve_bytes, type: gauge, doc: "Free space below which writes that add data are rejected."}
    - {name: fitz_storage_flush_blocking, type: gauge, doc: "1 if the last group commit used a blocking fsync because the kernel offers no asynchronous one. That is equally safe but uses more CPU."}
    - {name: fitz_storage_kv_cache_hits_total, type: counter, doc: "Reads of a KV key that were answered from the cache."}
    - {name: fitz_storage_kv_cache_misses_total, type: counter, doc: "Reads of a KV key that is present and was not in the cache: the first after a start or a write, and those for which kv_cache_bytes is too small."}
    - {name: fitz_storage_write_stalls_total, type: counter, doc: "Times that the engine made writes wait for its background work."}
    - {name: fitz_storage_oldest_snapshot_seconds, type: gauge, doc: "Age of the oldest read-only transaction or backup, which keeps old data from being freed."}
  kv:
    - {name: fitz_kv_requests_total, type: counter, labels: [operation], doc: "KV requests, including rejected ones."}
    - {name: fitz_kv_failures_total, type: counter, labels: [operation, code], doc: "Rejected requests, by error code."}
    - {name: fitz_kv_latency_seconds, type: histogram, labels: [operation], buckets: [0.00001, 0.00005, 0.0002, 0.001, 0.005, 0.02, 0.1], doc: "Time from the start of a request in the domain until it releases the family lock, excluding the fsync."}
    - {name: fitz_kv_subscriptions, type: gauge, labels: [kind], doc: Registrations by kind exact or wildcard.}
    - {name: fitz_kv_notify_dropped_total, type: counter, doc: NOTIFY frames dropped because an outbound queue was full.}
    - {name: fitz_kv_sub_ended_total, type: counter, doc: Registrations that the broker ended.}
    - {name: fitz_kv_transactions, type: gauge, doc: "Open transactions."}
    - {name: fitz_kv_transaction_bytes, type: gauge, doc: "Bytes that count for kv_tx_total_bytes_max."}
    - {name: fitz_kv_rollbacks_total, type: counter, labels: [reason], doc: "Transactions that ended without a commit, by reason requested, idle, age, budget, refused or session."}
    - {name: fitz_kv_writers_waiting, type: gauge, doc: Writes and transactions that wait for their keyspace.}
    - {name: fitz_kv_expired_total, type: counter, doc: Keys that were removed at the end of their time to live.}
  queue:
    - {name: fitz_queue_requests_total, type: counter, labels: [operation], doc: "Queue requests, including rejected ones."}
    - {name: fitz_queue_failures_total, type: counter, labels: [operation, code], doc: "Rejected requests, by error code."}
    - {name: fitz_queue_latency_seconds, type: histogram, labels: [operation], buckets: [0.00001, 0.00005, 0.0002, 0.001, 0.005, 0.02, 0.1], doc: "Time from the start of a request in the domain until it releases the family lock, excluding the fsync."}
    - {name: fitz_queue_subscriptions, type: gauge, labels: [kind], doc: Registrations by kind exact or wildcard.}
    - {name: fitz_queue_notify_dropped_total, type: counter, doc: NOTIFY frames dropped because an outbound queue was full.}
    - {name: fitz_queue_sub_ended_total, type: counter, doc: Registrations that the broker ended.}
    - {name: fitz_queue_queues, type: gauge, doc: "Queues."}
    - {name: fitz_queue_messages, type: gauge, labels: [state], doc: "Messages by state ready, delayed, reserved or dead."}
    - {name: fitz_queue_parked, type: gauge, doc: "RESERVE and TAKE requests that wait for a message."}
    - {name: fitz_queue_oldest_seconds, type: gauge, doc: "How long the oldest ready message of any queue has been ready."}
    - {name: fitz_queue_returned_total, type: counter, doc: "Reservations that ended without COMPLETE."}
    - {name: fitz_queue_examined_total, type: counter, doc: "Messages examined for RESERVE and TAKE."}
    - {name: fitz_queue_settled_total, type: counter, labels: [outcome], doc: "Settlements by outcome complete, retry, reject, snooze or release, or stale if nothing changed."}
    - {name: fitz_queue_lost_total, type: counter, doc: "Reservations lost with their worker: its session ended, or a consumer let them expire."}
    - {name: fitz_queue_dead_letters_total, type: counter, labels: [cause], doc: "Messages that became dead letters, by cause attempts, rejected or expired."}
    - {name: fitz_queue_duplicates_total, type: counter, doc: "Requests that stored nothing because their idempotency key and sequence were already used."}
    - {name: fitz_queue_keys, type: gauge, doc: "Idempotency keys that are remembered."}
    - {name: fitz_queue_kept, type: gauge, doc: "Stored reservations, which outlast their session and a restart."}
  stream:
    - {name: fitz_stream_requests_total, type: counter, labels: [operation], doc: "Stream requests, including rejected ones."}
    - {name: fitz_stream_failures_total, type: counter, labels: [operation, code], doc: "Rejected requests, by error code."}
    - {name: fitz_stream_latency_seconds, type: histogram, labels: [operation], buckets: [0.00001, 0.00005, 0.0002, 0.001, 0.005, 0.02, 0.1], doc: "Time from the start of a request in the domain until it releases the family lock, excluding the fsync."}
    - {name: fitz_stream_subscriptions, type: gauge, labels: [kind], doc: Registrations by kind exact or wildcard.}
    - {name: fitz_stream_notify_dropped_total, type: counter, doc: NOTIFY frames dropped because an outbound queue was full.}
    - {name: fitz_stream_sub_ended_total, type: counter, doc: Registrations that the broker ended.}
    - {name: fitz_stream_resources, type: gauge, doc: "Resources."}
    - {name: fitz_stream_append_sessions, type: gauge, doc: "Open append sessions."}
    - {name: fitz_stream_records_in_total, type: counter, doc: "Records committed."}
    - {name: fitz_stream_bytes_in_total, type: counter, doc: "Bytes of records committed."}
    - {name: fitz_stream_records_out_total, type: counter, doc: "Records returned by READ."}
    - {name: fitz_stream_bytes_out_total, type: counter, doc: "Bytes of records returned by READ."}
    - {name: fitz_stream_examined_total, type: counter, doc: "Records and commits examined by READ."}
    - {name: fitz_stream_waiting_readers, type: gauge, doc: "Reads waiting for an fsync."}
    - {name: fitz_stream_removed_total, type: counter, doc: "Records removed by retention or by an operator."}
    - {name: fitz_stream_retention_backlog, type: gauge, doc: "Resources with records that retention has yet to remove."}
    - {name: fitz_stream_writers_waiting, type: gauge, doc: Appends that wait for an append session to end.}
    - {name: fitz_stream_followers_waiting, type: gauge, doc: FETCH requests that wait for a record.}
  commit:
    - {name: fitz_commit_requests_total, type: counter, labels: [operation], doc: "Commits across domains, including rejected ones."}
    - {name: fitz_commit_failures_total, type: counter, labels: [operation, code], doc: "Rejected commits, by the error code of the commit or its part."}
    - {name: fitz_commit_latency_seconds, type: histogram, labels: [operation], buckets: [0.00001, 0.00005, 0.0002, 0.001, 0.005, 0.02, 0.1], doc: "Time from the start of a commit until it is submitted, rejected or parked."}
  schedule:
    - {name: fitz_schedule_requests_total, type: counter, labels: [operation], doc: "Schedule requests, including rejected ones."}
    - {name: fitz_schedule_failures_total, type: counter, labels: [operation, code], doc: "Rejected requests, by error code."}
    - {name: fitz_schedule_latency_seconds, type: histogram, labels: [operation], buckets: [0.00001, 0.00005, 0.0002, 0.001, 0.005, 0.02, 0.1], doc: "Time from the start of a request in the domain until it releases the family lock, excluding the fsync."}
    - {name: fitz_schedule_subscriptions, type: gauge, labels: [kind], doc: Registrations by kind exact or wildcard.}
    - {name: fitz_schedule_notify_dropped_total, type: counter, doc: NOTIFY frames dropped because an outbound queue was full.}
    - {name: fitz_schedule_sub_ended_total, type: counter, doc: Registrations that the broker ended.}
    - {name: fitz_schedule_definitions, type: gauge, doc: "Definitions."}
    - {name: fitz_schedule_occurrences_total, type: counter, doc: "Occurrences that became a job or that a subscriber took."}
    - {name: fitz_schedule_missed_total, type: counter, doc: "Occurrences that got no job in their queue, or that no subscriber took."}
    - {name: fitz_schedule_lag_seconds, type: histogram, buckets: [0.01, 0.1, 0.5, 1, 5, 30], doc: "Time from the start of a minute until a family's live occurrences are delivered."}
  session:
    - {name: fitz_sessions, type: gauge, labels: [transport], doc: Open sessions.}
    - {name: fitz_sessions_retained, type: gauge, doc: Sessions closed by the broker that keep their leases until the client must have noticed.}
    - {name: fitz_sessions_preauth, type: gauge, doc: Connections without a complete first record.}
    - {name: fitz_session_closes_total, type: counter, labels: [reason], doc: "Closed sessions, by reason."}
    - {name: fitz_received_bytes_total, type: counter, labels: [transport], doc: "Bytes of complete transport messages from sessions, their headers included."}
    - {name: fitz_sent_bytes_total, type: counter, labels: [transport], doc: Bytes written to session sockets.}
    - {name: fitz_records_received_total, type: counter, doc: Records received from sessions.}
    - {name: fitz_frames_sent_total, type: counter, doc: Transport messages handed to sockets.}
    - {name: fitz_malformed_requests_total, type: counter, doc: Requests answered as malformed.}
    - {name: fitz_dropped_records_total, type: counter, doc: Records that the protocol requires the broker to drop silently.}
    - {name: fitz_receive_buffer_bytes, type: gauge, doc: Bytes in receive buffers of incomplete messages.}
    - {name: fitz_receive_buffer_limit_bytes, type: gauge, doc: "Setting inbound_total_bytes_max, the most bytes in receive buffers."}
    - {name: fitz_outbound_queue_bytes, type: gauge, doc: Bytes in outbound queues.}
    - {name: fitz_outbound_queue_limit_bytes, type: gauge, doc: "The setting outbound_total_bytes_max, beyond which registrations and then sessions are closed."}
    - {name: fitz_outbound_queue_largest_bytes, type: gauge, doc: Bytes in the largest outbound queue of a session.}
    - {name: fitz_sessions_paused, type: gauge, doc: Sessions that are not being read because their replies are backed up.}
    - {name: fitz_read_pauses_total, type: counter, doc: Times that reading of a session was paused.}
  auth:
    - {name: fitz_auth_accepts_total, type: counter, doc: CONNECT records whose token was accepted.}
    - {name: fitz_auth_refusals_total, type: counter, labels: [reason], doc: "Rejected CONNECT records, by reason."}
    - {name: fitz_permission_denials_total, type: counter, labels: [domain], doc: Requests denied for lack of permission.}
    - {name: fitz_jwks_refreshes_total, type: counter, labels: [result], doc: "Fetches of a key set from its URL, by result ok or failed."}
  reload:
    - {name: fitz_reload_failures_total, type: counter, labels: [kind], doc: "Changed files that failed to load, by kind of content."}
    - {name: fitz_reload_last_success_timestamp_seconds, type: gauge, labels: [kind], doc: "Unix time at which content of that kind was last loaded, at startup or by a reload."}
  tls:
    - {name: fitz_tls_handshakes_total, type: counter, labels: [listener], doc: TLS handshakes that were completed.}
    - {name: fitz_tls_handshake_failures_total, type: counter, labels: [reason], doc: "TLS handshakes that failed, by reason certificate, protocol, timeout, closed or other."}
    - {name: fitz_tls_certificate_expiry_timestamp_seconds, type: gauge, labels: [listener], doc: Unix time at which a listener's active certificate expires.}
