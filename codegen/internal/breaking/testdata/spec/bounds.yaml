# yaml-language-server: $schema=schema/bounds.schema.json
# Every bound of the protocol: docs/protocol/limits.md tells the same table to people.
# Fields: unit and scope say what is counted, chosen_by whose value is compared, reaction and because what happens beyond it.
bounds:
  record_value_max:
    {default: 65535, unit: "bytes", scope: "record", chosen_by: peer, reaction: refuse,
     beyond: "cannot be encoded; sender error before sending",
     because: "the header carries a 16-bit length"}
  reply_value_max:
    {default: 65524, unit: "bytes", scope: "reply value", chosen_by: local, reaction: end_page,
     beyond: "pages end, replies never larger",
     because: "a labelled reply shares its transport message with eleven label bytes"}
  frame_send_max:
    {default: 65540, unit: "bytes", scope: "transport message S→C", chosen_by: local, reaction: none,
     beyond: "never sent",
     because: "existing clients refuse larger transport messages (C-20)"}
  frame_recv_max:
    {default: 1048576, least: 4644, unit: "bytes", scope: "transport message C→S", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `frame too large` (WS 1009)",
     because: "a peer must not choose how much is kept before its message is complete"}
  sdk_frame_recv_max:
    {default: 1048576, unit: "bytes", scope: "transport message S→C, SDK", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "connection lost, protocol.violation",
     because: "a broker must not choose how much a client keeps"}
  preauth_frame_max:
    {default: 65689, unit: "bytes", scope: "first transport message on a token listener", chosen_by: peer, reaction: close,
     beyond: "close `frame too large`",
     because: "the largest CONNECT and the largest CLIENT_HELLO behind it are enough to connect"}
  preauth_grace_ms:
    {default: 3000, unit: "ms without a complete first record", scope: "connection", chosen_by: peer, reaction: evict,
     beyond: "counts for preauth_sessions_max and preauth_per_address_max, and gives way at connections_max",
     because: "clients that come at once through one address, far away, need time to speak"}
  preauth_sessions_max:
    {default: 8192, unit: "sessions without a complete first record after preauth_grace_ms, TLS and HTTP upgrade included", scope: "broker", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "the oldest of them is reset (`connect timeout`)",
     because: "a silent connection has no place for an answer; the oldest is the least likely to speak"}
  preauth_per_address_max:
    {default: 8192, unit: "the same, per remote address", scope: "address", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "the oldest of that address is reset (`connect timeout`)",
     because: "one address must not use up the places of all others; by default it may, because a whole fleet may come through one proxy"}
  inbound_total_bytes_max:
    {default: 268435456, unit: "receive buffer bytes", scope: "broker", chosen_by: peer, operator_may_change: true, reaction: pause,
     beyond: "stop reading the sessions with the largest partial messages until below",
     because: "the sum over all peers is what fills the memory of the broker"}
  records_per_frame_max:
    {default: 256, unit: "records", scope: "transport message", chosen_by: peer, reaction: close,
     beyond: "close `bad frame`",
     because: "boundaries of all records are checked before the first is executed"}
  http_header_bytes_max:
    {default: 16384, unit: "bytes", scope: "WebSocket upgrade", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "431 and close",
     because: "the peer broke the framing or does not read, so there is no place for an answer"}
  connections_max:
    {default: 10000, unit: "connections, and sessions whose leases outlast theirs", scope: "broker", chosen_by: peer, operator_may_change: true, reaction: pause,
     beyond: "stop accepting, backlog waits",
     because: "refusing after accepting would look like a refused token (C-26)"}
  admin_connections_max:
    {default: 192, unit: "connections", scope: "admin interface", chosen_by: peer, reaction: evict,
     beyond: "the oldest of them is closed",
     because: "a health check must get through while others hold connections"}
  descriptors_reserved:
    {default: 256, unit: "file descriptors", scope: "broker", chosen_by: local, reaction: none,
     beyond: "the rest of what the system allows bounds the connections where that is less than connections_max",
     because: "the admin interface and files need descriptors when clients use all others"}
  close_unread_ms:
    {default: 5000, unit: "ms from the close", scope: "connection whose peer has not closed", chosen_by: peer, reaction: close,
     beyond: "connection reset, until then it counts for connections_max",
     because: "the system would keep what the peer does not take for minutes"}
  predecessor_wait_ms:
    {default: 1000, unit: "ms", scope: "start at a data directory that another process owns", chosen_by: local, reaction: refuse,
     beyond: "the start ends",
     because: "A broker that was killed keeps its directory and its addresses until the system has ended it, which takes some tens of milliseconds once it has flushed."}
  log_buffer_bytes:
    {default: 1048576, unit: "bytes of lines that are not written yet", scope: "log of the broker", chosen_by: local, reaction: drop,
     beyond: "line dropped and counted",
     because: "whoever reads the log must not hold up the broker"}
  connect_wait_ms:
    {default: 10000, least: 1000, unit: "ms", scope: "session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "reset (`connect timeout`)",
     because: "an idle connection must not hold a place"}
  session_in_flight_max:
    {default: 512, unit: "executing requests", scope: "session", chosen_by: peer, operator_may_change: true, reaction: pause,
     beyond: "stop reading the session",
     because: "a peer that reads must never be cut"}
  session_malformed_max:
    {default: 100, unit: "malformed requests", scope: "session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `too many malformed requests`",
     because: "the peer broke the framing or does not read, so there is no place for an answer"}
  session_read_pause_frames:
    {default: 128, unit: "queued answers", scope: "session", chosen_by: peer, operator_may_change: true, reaction: pause,
     beyond: "stop reading the session",
     because: "a peer that reads must never be cut"}
  session_read_pause_bytes:
    {default: 8388608, unit: "queued answer bytes", scope: "session", chosen_by: peer, operator_may_change: true, reaction: pause,
     beyond: "stop reading the session",
     because: "a peer that reads must never be cut"}
  session_answer_frames_max:
    {default: 512, unit: "frames", scope: "session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `slow consumer`",
     because: "the peer broke the framing or does not read, so there is no place for an answer"}
  session_answer_bytes_max:
    {default: 33554432, least: 65540, unit: "bytes", scope: "session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `slow consumer`",
     because: "the peer broke the framing or does not read, so there is no place for an answer"}
  session_notify_frames_max:
    {default: 16384, unit: "frames", scope: "session", chosen_by: peer, operator_may_change: true, reaction: drop,
     beyond: "drop the NOTIFY, then W-83",
     because: "a hint may be lost if the loss is told"}
  session_notify_bytes_max:
    {default: 4194304, least: 8192, unit: "bytes", scope: "session", chosen_by: peer, operator_may_change: true, reaction: drop,
     beyond: "drop the NOTIFY, then W-83",
     because: "a hint may be lost if the loss is told"}
  session_notify_reserve_percent:
    {default: 25, unit: "percent of the NOTIFY budget that Notice and Schedule leave free", scope: "session", chosen_by: peer, reaction: drop,
     beyond: "drop the NOTIFY, then W-83",
     because: "notices must not end the registrations of other domains"}
  session_rpc_frames_max:
    {default: 1024, unit: "frames", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "302: no credit from half on; 303: close; 305: status 6 or close (wire.md section 9)",
     because: "the asker has a reply to carry the refusal"}
  session_rpc_bytes_max:
    {default: 8388608, unit: "bytes", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "as session_rpc_frames_max",
     because: "the asker has a reply to carry the refusal"}
  outbound_total_bytes_max:
    {default: 1073741824, least: 131072, unit: "bytes", scope: "broker", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "end registrations with their queued NOTIFY frames, then close the session with the largest backlog",
     because: "a registration can be made again, and a worker must not lose its leases because it also watches"}
  read_ahead_bytes:
    {default: 32768, unit: "bytes", scope: "one read from a socket", chosen_by: local, reaction: none,
     beyond: "—",
     because: "it only measures or schedules"}
  read_ahead_buffers_max:
    {default: 256, unit: "buffers of read_ahead_bytes with bytes that are not taken yet", scope: "broker", chosen_by: peer, reaction: defer,
     beyond: "sockets are read in small parts",
     because: "sessions that are paused must not hold memory without a bound"}
  session_batch_records_max:
    {default: 64, unit: "records that are executed while frames wait to be written", scope: "session", chosen_by: local, reaction: defer,
     beyond: "the frames are written first",
     because: "an answer must not wait for a long burst behind its request"}
  session_read_timeout_ms:
    {default: 30000, least: 1000, unit: "ms from the first byte of a transport message", scope: "session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `idle`",
     because: "the peer broke the framing or does not read, so there is no place for an answer"}
  session_write_timeout_ms:
    {default: 30000, least: 1000, unit: "ms", scope: "session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `write timeout`",
     because: "the peer broke the framing or does not read, so there is no place for an answer"}
  correlation_table_max:
    {default: 8192, unit: "ids in flight", scope: "session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `too many labels`",
     because: "the peer broke the framing or does not read, so there is no place for an answer"}
  cancel_memory_max:
    {default: 256, unit: "completed ids", scope: "session", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "oldest forgotten, CANCEL answers 2, 304 status 5",
     because: "the oldest has the least claim, and its loss is told or counted"}
  heartbeat_ms:
    {default: 10000, least: 0, unit: "ms", scope: "session", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "client sends PING",
     because: "it only measures or schedules"}
  session_idle_ms:
    {default: 30000, least: 1000, unit: "ms", scope: "negotiated session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `idle`",
     because: "the peer broke the framing or does not read, so there is no place for an answer"}
  sdk_request_timeout_ms:
    {default: 10000, unit: "ms", scope: "SDK request, waiting not counted", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "request.timeout",
     because: "a client must come to an end in bounded time"}
  sdk_close_timeout_ms:
    {default: 5000, unit: "ms", scope: "closing a client, release of its leases included", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "the rest is abandoned and counted",
     because: "a client must come to an end in bounded time"}
  sdk_list_parallel_max:
    {default: 4, unit: "listings of observers at a time", scope: "SDK client", chosen_by: local, reaction: defer,
     beyond: "wait, first in first out",
     because: "the caller is local and can wait"}
  sdk_peer_timeout_ms:
    {default: 25000, unit: "ms", scope: "SDK session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "conn.lost",
     because: "a new session is the only way to a known state"}
  drain_grace_ms:
    {default: 25000, unit: "ms", scope: "broker", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "remaining sessions closed `going away`",
     because: "it only measures or schedules"}
  domain_mailbox_max:
    {default: 16384, unit: "commands", scope: "family and domain", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "\"not accepted\" code of the domain",
     because: "the asker has a reply to carry the refusal"}
  domain_mailbox_bytes_max:
    {default: 67108864, unit: "bytes of queued commands incl. 256 each", scope: "family and domain", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "\"not accepted\" code of the domain",
     because: "the asker has a reply to carry the refusal"}
  command_deadline_control_ms:
    {default: 1000, unit: "ms", scope: "command of lease, notice, rpc, schedule", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "E-10, E-11",
     because: "it only measures or schedules"}
  command_deadline_kv_ms:
    {default: 4000, unit: "ms", scope: "KV command", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "E-11",
     because: "it only measures or schedules"}
  command_deadline_stream_ms:
    {default: 4000, unit: "ms", scope: "Stream command", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "E-11",
     because: "it only measures or schedules"}
  command_deadline_queue_ms:
    {default: 60000, unit: "ms", scope: "Queue command, waiting not counted", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "E-11",
     because: "it only measures or schedules"}
  error_message_max:
    {default: 900, unit: "bytes", scope: "error message", chosen_by: local, reaction: cut,
     beyond: "the sender cuts at a character boundary; an SDK accepts up to record_value_max and keeps the first 900 bytes",
     because: "a text for people may be shortened"}
  close_reason_max:
    {default: 123, unit: "bytes", scope: "WebSocket close text", chosen_by: local, reaction: cut,
     beyond: "cut",
     because: "a text for people may be shortened"}
  reason_text_max:
    {default: 256, unit: "bytes", scope: "GOAWAY, SUB_ENDED reason", chosen_by: local, reaction: cut,
     beyond: "the sender cuts; a longer one received: protocol.violation",
     because: "a text for people may be shortened"}
  service_name_max:
    {default: 128, unit: "bytes", scope: "message 5", chosen_by: peer, reaction: refuse,
     beyond: "dropped and counted",
     because: "the asker has a reply to carry the refusal"}
  sdk_name_max:
    {default: 64, unit: "bytes", scope: "message 240", chosen_by: peer, reaction: close,
     beyond: "close `bad control record`",
     because: "a new session is the only way to a known state"}
  sdk_version_max:
    {default: 64, unit: "bytes", scope: "message 240", chosen_by: peer, reaction: close,
     beyond: "close `bad control record`",
     because: "a new session is the only way to a known state"}
  hello_ext_max:
    {default: 1024, unit: "bytes", scope: "SERVER_HELLO extension, SDK", chosen_by: peer, reaction: refuse,
     beyond: "protocol.violation",
     because: "the asker has a reply to carry the refusal"}
  token_bytes_max:
    {default: 16384, least: 128, unit: "bytes", scope: "CONNECT", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "connect refused",
     because: "the asker has a reply to carry the refusal"}
  token_nbf_leeway_ms:
    {default: 5000, unit: "ms", scope: "nbf of a token", chosen_by: peer, reaction: refuse,
     beyond: "connect refused",
     because: "the clocks of issuer and broker are never quite the same, and a new token is shown at once"}
  token_json_depth_max:
    {default: 16, unit: "levels", scope: "token", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "connect refused",
     because: "the asker has a reply to carry the refusal"}
  permissions_max:
    {default: 1024, unit: "entries", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "connect refused",
     because: "the asker has a reply to carry the refusal"}
  permission_bytes_max:
    {default: 4102, unit: "bytes", scope: "permission entry (pattern + `#write`)", chosen_by: peer, reaction: refuse,
     beyond: "connect refused",
     because: "the asker has a reply to carry the refusal"}
  families_max:
    {default: 1024, unit: "families", scope: "broker", chosen_by: local, operator_may_change: true, reaction: refuse,
     beyond: "configuration refused",
     because: "it is found before anything is sent"}
  jwks_keys_max:
    {default: 64, unit: "keys", scope: "issuer", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "set refused, old set kept",
     because: "the asker has a reply to carry the refusal"}
  jwks_response_bytes_max:
    {default: 262144, least: 1024, unit: "bytes", scope: "key set response", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "set refused, old set kept",
     because: "the asker has a reply to carry the refusal"}
  route_bytes_max:
    {default: 4096, unit: "bytes", scope: "route or pattern field", chosen_by: peer, reaction: refuse,
     beyond: "reason `too_long`",
     because: "the asker has a reply to carry the refusal"}
  route_segments_max:
    {default: 64, unit: "segments", scope: "route or pattern field", chosen_by: peer, reaction: refuse,
     beyond: "reason `too_many_segments`",
     because: "the asker has a reply to carry the refusal"}
  containment_segments_max:
    {default: 127, unit: "segments of both patterns", scope: "permission check", chosen_by: peer, reaction: refuse,
     beyond: "not contained, denied",
     because: "the asker has a reply to carry the refusal"}
  containment_states_max:
    {default: 16384, unit: "states", scope: "permission check", chosen_by: peer, reaction: refuse,
     beyond: "not contained, denied",
     because: "the asker has a reply to carry the refusal"}
  wildcard_subs_per_session_max:
    {default: 128, unit: "registrations", scope: "session and domain", chosen_by: peer, reaction: refuse,
     beyond: "cap code (W-93)",
     because: "the asker has a reply to carry the refusal"}
  subs_per_session_max:
    {default: 1024, unit: "registrations", scope: "session and domain", chosen_by: peer, reaction: refuse,
     beyond: "cap code (W-93)",
     because: "the asker has a reply to carry the refusal"}
  subs_per_family_max:
    {default: 1000000, unit: "registrations", scope: "family and domain", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "\"not accepted\" code of the domain",
     because: "the asker has a reply to carry the refusal"}
  fanout_slice_max:
    {default: 1024, unit: "targets", scope: "one event", chosen_by: peer, operator_may_change: true, reaction: defer,
     beyond: "continue in the next slice",
     because: "other commands must get their turn in between"}
  match_steps_max:
    {default: 512, unit: "nodes entered and segments looked up in an index of flexible depth", scope: "slice of one event", chosen_by: peer, operator_may_change: true, reaction: defer,
     beyond: "continue in the next slice",
     because: "other commands must get their turn in between"}
  match_patterns_max:
    {default: 1024, unit: "different matching patterns of flexible depth that are kept at a time", scope: "one event", chosen_by: peer, reaction: defer,
     beyond: "their registrations are served before the search goes on (R-35)",
     because: "an unfinished event must need little memory"}
  sdk_in_flight_max:
    {default: 256, unit: "requests", scope: "SDK client", chosen_by: local, operator_may_change: true, reaction: defer,
     beyond: "wait in the SDK queue",
     because: "the caller is local and can wait"}
  sdk_queue_max:
    {default: 1024, unit: "requests", scope: "SDK client", chosen_by: local, operator_may_change: true, reaction: refuse,
     beyond: "request.overload",
     because: "the caller is local and can be told at once"}
  sdk_queue_bytes_max:
    {default: 8388608, unit: "bytes of queued requests", scope: "SDK client", chosen_by: local, operator_may_change: true, reaction: refuse,
     beyond: "request.overload; a request that could never fit is refused at the call",
     because: "the caller is local and can be told at once"}
  sdk_cancelled_max:
    {default: 4096, unit: "abandoned requests whose last reply is outstanding", scope: "SDK client", chosen_by: local, operator_may_change: true, reaction: close,
     beyond: "connection closed and opened anew",
     because: "a new session is the only way to a known state"}
  sdk_status_events:
    {default: 64, unit: "events per status reader", scope: "SDK client", chosen_by: local, operator_may_change: true, reaction: evict,
     beyond: "oldest gone, reader told `missed(n)`",
     because: "a reader that is behind wants the newest, and is told the count"}
  sdk_events_max:
    {default: 1024, unit: "events for hooks and logger", scope: "SDK client", chosen_by: local, operator_may_change: false, reaction: drop,
     beyond: "the event is dropped",
     because: "a slow logger must not delay what the client does"}
  sdk_queue_failures_max:
    {default: 4096, unit: "messages", scope: "SDK consumer", chosen_by: peer, reaction: evict,
     beyond: "one is forgotten, and its delay begins anew",
     because: "The wire has no count of attempts."}
  sdk_sub_buffer_max:
    {default: 1024, unit: "notifications", scope: "SDK subscription", chosen_by: peer, operator_may_change: true, reaction: drop,
     beyond: "sub.lost with dropped count; notices: the oldest is dropped and counted (N-14)",
     because: "the caller is told the count"}
  sdk_publish_window_bytes:
    {default: 524288, unit: "bytes of publishes, calls and answers behind the last answered barrier, each counted with sdk_publish_overhead", scope: "SDK session", chosen_by: local, reaction: defer,
     beyond: "wait in the SDK queue (N-12)",
     because: "renewals and heartbeats must not wait behind more"}
  sdk_publish_overhead:
    {default: 1024, unit: "bytes", scope: "publish, call or frame", chosen_by: local, reaction: none,
     beyond: "—",
     because: "it only measures or schedules"}
  sdk_answer_bytes_max:
    {default: 16777216, unit: "unread bytes, each frame with sdk_frame_overhead", scope: "call", chosen_by: peer, reaction: refuse,
     beyond: "the call is cancelled, P-42",
     because: "the SDK must go on reading for its other calls and its leases"}
  sdk_frame_overhead:
    {default: 64, unit: "bytes", scope: "unread frame of an answer", chosen_by: local, reaction: none,
     beyond: "—",
     because: "it only measures or schedules"}
  sdk_refusals_max:
    {default: 256, unit: "pairs of route and code between two flushes", scope: "SDK client", chosen_by: peer, reaction: drop,
     beyond: "counted in one more entry without a route (N-13)",
     because: "the caller is told the count"}
  lease_owner_bytes_max:
    {default: 512, unit: "bytes", scope: "owner_id field", chosen_by: peer, reaction: refuse, codes: [LEASE_BAD_REQUEST],
     beyond: "5008",
     because: "the asker has a reply to carry the refusal"}
  lease_ttl_secs_max:
    {default: 31536000, unit: "s", scope: "400, 401", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_BAD_REQUEST],
     beyond: "5008",
     because: "the asker has a reply to carry the refusal"}
  lease_wait_secs_max:
    {default: 30, unit: "s", scope: "400", chosen_by: peer, reaction: refuse, codes: [LEASE_BAD_REQUEST],
     beyond: "5008",
     because: "the asker has a reply to carry the refusal"}
  lease_waiters_per_key_max:
    {default: 100, unit: "waiters", scope: "route", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_QUEUE_FULL],
     beyond: "5007",
     because: "the asker has a reply to carry the refusal"}
  lease_waiters_per_session_max:
    {default: 4096, unit: "waiters", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_QUEUE_FULL],
     beyond: "5007",
     because: "the asker has a reply to carry the refusal"}
  lease_waiters_per_family_max:
    {default: 100000, unit: "waiters", scope: "family", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_QUEUE_FULL],
     beyond: "5007",
     because: "the asker has a reply to carry the refusal"}
  lease_waiter_labels_max:
    {default: 8, unit: "labelled requests", scope: "waiter", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_BAD_REQUEST],
     beyond: "5008",
     because: "the asker has a reply to carry the refusal"}
  leases_per_session_max:
    {default: 65536, unit: "leases", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_QUEUE_FULL],
     beyond: "5007",
     because: "the asker has a reply to carry the refusal"}
  leases_per_family_max:
    {default: 1000000, unit: "leases", scope: "family", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_QUEUE_FULL],
     beyond: "5007",
     because: "the asker has a reply to carry the refusal"}
  lease_session_bytes_max:
    {default: 33554432, least: 1024, unit: "bytes of leases, waiters and registrations: allocated capacity + 256 each", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_QUEUE_FULL, LEASE_BAD_REQUEST],
     beyond: "5007; on 407 5008 with the fixed text `subscription memory limit exceeded`",
     because: "the asker has a reply to carry the refusal"}
  lease_family_bytes_max:
    {default: 1073741824, least: 1024, unit: "the same", scope: "family", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "as lease_session_bytes_max",
     because: "the asker has a reply to carry the refusal"}
  lease_fanout_jobs_max:
    {default: 1024, unit: "unfinished fan-outs", scope: "family", chosen_by: peer, operator_may_change: true, reaction: pause,
     beyond: "the family takes no further command until below",
     because: "a peer that reads must never be cut"}
  lease_acquired_at_bytes_max:
    {default: 64, unit: "bytes", scope: "acquired_at received by an SDK", chosen_by: peer, reaction: refuse,
     beyond: "protocol.violation",
     because: "the asker has a reply to carry the refusal"}
  lease_owner_recv_bytes_max:
    {default: 1024, unit: "bytes", scope: "owner_id received by an SDK", chosen_by: peer, reaction: refuse,
     beyond: "protocol.violation",
     because: "the asker has a reply to carry the refusal"}
  lease_expiry_lag_ms:
    {default: 50, unit: "ms", scope: "deadline", chosen_by: local, reaction: none,
     beyond: "metric fitz_lease_expiry_lag_seconds",
     because: "it only measures or schedules"}
  lease_slice_pushes_max:
    {default: 16384, unit: "notifications", scope: "sweep or fan-out slice", chosen_by: peer, operator_may_change: true, reaction: defer,
     beyond: "continue in the next slice",
     because: "many leases that end at once, with many observers, must not hold up the commands of others"}
  lease_expiry_slice_max:
    {default: 1024, unit: "deadlines", scope: "sweep slice", chosen_by: peer, operator_may_change: true, reaction: defer,
     beyond: "continue in the next slice",
     because: "other commands must get their turn in between"}
  lease_list_page_default:
    {default: 100, unit: "items", scope: "410", chosen_by: local, reaction: none,
     beyond: "—",
     because: "it only measures or schedules"}
  lease_recent_grants_max:
    {default: 1024, unit: "latest grants that are in no ordered map yet", scope: "family", chosen_by: local, reaction: defer,
     beyond: "the oldest is put there",
     because: "a listing must put them there first"}
  lease_list_page_max:
    {default: 500, unit: "items", scope: "410", chosen_by: peer, reaction: clamp,
     beyond: "treated as 500",
     because: "less than asked is a valid answer"}
  lease_list_page_bytes_max:
    {default: 60000, unit: "item bytes", scope: "410 reply", chosen_by: local, reaction: end_page,
     beyond: "page ends, has_next 1",
     because: "the rest follows on the next page"}
  lease_list_examined_max:
    {default: 10000, unit: "identities", scope: "page", chosen_by: peer, operator_may_change: true, reaction: end_page,
     beyond: "page ends, has_next 1, possibly empty",
     because: "the rest follows on the next page"}
  lease_list_slice_ms:
    {default: 5, unit: "ms", scope: "page", chosen_by: local, operator_may_change: true, reaction: end_page,
     beyond: "page ends, has_next 1, possibly empty",
     because: "the rest follows on the next page"}
  lease_snapshots_per_session_max:
    {default: 64, unit: "retained snapshots", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "one that lease_snapshot_yield_ms allows is evicted (LC-07), else 5007",
     because: "the asker has a reply to carry the refusal"}
  lease_snapshots_max:
    {default: 10000, unit: "retained snapshots", scope: "broker", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "as lease_snapshots_per_session_max",
     because: "the asker has a reply to carry the refusal"}
  lease_snapshot_yield_ms:
    {default: 10000, unit: "ms", scope: "retained snapshot", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "gives way to a new one at a bound on their number",
     because: "the oldest has the least claim, and its loss is told or counted"}
  lease_snapshot_session_bytes_max:
    {default: 33554432, unit: "pinned bytes (L-66)", scope: "session", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "oldest of the session evicted",
     because: "the oldest has the least claim, and its loss is told or counted"}
  lease_snapshot_total_bytes_max:
    {default: 134217728, unit: "pinned bytes (L-66)", scope: "broker", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "oldest of the broker that pins any evicted",
     because: "the oldest has the least claim, and its loss is told or counted"}
  lease_snapshot_change_overhead:
    {default: 512, unit: "bytes", scope: "accounting", chosen_by: local, reaction: none,
     beyond: "—",
     because: "it only measures or schedules"}
  lease_snapshot_idle_ms:
    {default: 300000, unit: "ms", scope: "retained snapshot", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "ended, LC-08",
     because: "the oldest has the least claim, and its loss is told or counted"}
  lease_snapshot_age_ms:
    {default: 600000, unit: "ms", scope: "retained snapshot", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "ended, LC-08",
     because: "the oldest has the least claim, and its loss is told or counted"}
  lease_cursor_memory_max:
    {default: 1024, unit: "ended snapshots", scope: "broker", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "oldest forgotten, LC-03",
     because: "the oldest has the least claim, and its loss is told or counted"}
  obs_view_items_max:
    {default: 100000, unit: "items", scope: "observer", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "failed, obs.view_too_large",
     because: "the caller is local and can be told at once"}
  obs_change_buffer:
    {default: 256, unit: "events", scope: "consumer", chosen_by: local, operator_may_change: true, reaction: evict,
     beyond: "one reset (OB-56)",
     because: "a reader that is behind wants the newest, and is told the count"}
  obs_reconcile_min_ms:
    {default: 5000, unit: "ms", scope: "observer", chosen_by: local, operator_may_change: true, reaction: clamp,
     beyond: "clamp",
     because: "a fleet must neither poll in a storm nor go blind"}
  obs_reconcile_max_ms:
    {default: 60000, unit: "ms", scope: "observer", chosen_by: local, operator_may_change: true, reaction: clamp,
     beyond: "clamp",
     because: "a fleet must neither poll in a storm nor go blind"}
  notice_body_max:
    {default: 65519, minus: [route], unit: "bytes", scope: "500", chosen_by: peer, reaction: refuse,
     beyond: "refused per N-04",
     because: "the asker has a reply to carry the refusal"}
  notice_fanout_targets_max:
    {default: 64, unit: "targets", scope: "slice of a publish", chosen_by: local, operator_may_change: true, reaction: defer,
     beyond: "next slice",
     because: "other commands must get their turn in between"}
  notice_jobs_max:
    {default: 4096, unit: "queued publishes, their bytes count for domain_mailbox_bytes_max", scope: "family", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "refused per N-04",
     because: "the asker has a reply to carry the refusal"}
  notice_turn_slices_max:
    {default: 128, unit: "slices", scope: "turn of a family", chosen_by: local, operator_may_change: true, reaction: defer,
     beyond: "next turn",
     because: "writers must get the processor"}
  notice_publisher_slices_max:
    {default: 32, unit: "slices", scope: "one PUBLISH", chosen_by: local, operator_may_change: true, reaction: defer,
     beyond: "left to the turns of the family",
     because: "the next request of the publisher may be a renewal"}
  notice_jobs_per_session_max:
    {default: 2048, unit: "queued publishes", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "refused per N-04",
     because: "one publisher must not take all jobs of its family"}
  notice_lost_retry_ms:
    {default: 1000, unit: "ms", scope: "registration with a loss that is not reported", chosen_by: local, reaction: none,
     beyond: "—",
     because: "it only measures or schedules"}
  notice_family_bytes_max:
    {default: 2147483648, unit: "bytes of registrations: 3 × text + (segments + 2) × pattern_segment_overhead each", scope: "family", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [NOTICE_BUSY],
     beyond: "3006",
     because: "the asker has a reply to carry the refusal"}
  pattern_segment_overhead:
    {default: 256, unit: "bytes", scope: "segment of a registration", chosen_by: local, reaction: none,
     beyond: "—",
     because: "it only measures or schedules"}
  storage_flush_ms:
    {default: 100, unit: "ms", scope: "broker", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "ST-03",
     because: "What a crash can take of changes that were answered before their flush."}
  storage_reserve_bytes:
    {default: 1073741824, unit: "bytes free, at most a tenth of the file system", scope: "broker", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "what adds data is not accepted; below half of it writes wait for the background work (ST-06)",
     because: "The engine needs room to free room."}
  storage_memory_bytes_max:
    {default: 1073741824, unit: "bytes", scope: "storage memory", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "as a file system of that size (ST-06)",
     because: "Without a disk nothing else bounds the data."}
  storage_pending_bytes_max:
    {default: 268435456, unit: "bytes accepted and not written", scope: "broker", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "changes are not accepted",
     because: "A slow disk must not fill the memory."}
  storage_waiting_max:
    {default: 65536, unit: "requests that wait for the store", scope: "family and domain", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "not accepted",
     because: "They outlast their sessions until their deadline."}
  storage_cache_bytes:
    {default: 67108864, unit: "bytes", scope: "broker", chosen_by: local, operator_may_change: true, reaction: evict,
     beyond: "blocks are read from the disk again",
     because: "Beside the cache of the system."}
  kv_cache_bytes:
    {default: 67108864, unit: "bytes of pairs that were read", scope: "broker", chosen_by: local, operator_may_change: true, reaction: evict,
     beyond: "pairs are searched in the store again",
     because: "That search takes almost as long as all the rest of a GET."}
  storage_memtable_bytes:
    {default: 33554432, unit: "bytes", scope: "broker", chosen_by: local, operator_may_change: true, reaction: none, least: 65536,
     beyond: "written to a table file",
     because: "A start reads up to four of them from the log."}
  storage_open_files_max:
    {default: 256, unit: "file descriptors", scope: "broker with a data directory", chosen_by: local, reaction: evict,
     beyond: "files are opened again; reserved beside descriptors_reserved",
     because: "Clients must not take the descriptors without which a write fails."}
  storage_slice_max:
    {default: 1024, unit: "deadlines, messages, definitions or records", scope: "one turn of a durable domain", chosen_by: peer, reaction: defer,
     beyond: "continue in the next slice",
     because: "Commands of the family wait for one slice at most."}
  storage_fanout_jobs_max:
    {default: 4096, unit: "unfinished events", scope: "family and domain", chosen_by: peer, reaction: pause,
     beyond: "commands wait",
     because: "Hints are not dropped, so what causes them is slowed down."}
  queue_body_max:
    {default: 65495, minus: [route], unit: "bytes", scope: "200", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "the asker has a reply to carry the refusal"}
  queue_delay_secs_max:
    {default: 31536000, unit: "s", scope: "200", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "the asker has a reply to carry the refusal"}
  queue_reservation_secs_max:
    {default: 604800, unit: "s", scope: "202, 203", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "the asker has a reply to carry the refusal"}
  queue_batch_max:
    {default: 1024, unit: "messages", scope: "202", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "the asker has a reply to carry the refusal"}
  queue_wait_secs_max:
    {default: 30, unit: "s", scope: "202", chosen_by: peer, reaction: clamp,
     beyond: "treated as 30",
     because: "less than asked is a valid answer"}
  queue_waiters_per_queue_max:
    {default: 100, unit: "parked requests", scope: "queue", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005",
     because: "the asker has a reply to carry the refusal"}
  queue_parked_per_session_max:
    {default: 64, unit: "parked requests", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005",
     because: "the asker has a reply to carry the refusal"}
  queue_wildcard_queues_max:
    {default: 10000, unit: "matching queues", scope: "202", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "the asker has a reply to carry the refusal"}
  queue_depth_max:
    {default: 1000000, unit: "messages", scope: "queue", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005",
     because: "the asker has a reply to carry the refusal"}
  queue_bytes_max:
    {default: 268435456, unit: "bytes incl. overhead", scope: "queue", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005",
     because: "the asker has a reply to carry the refusal"}
  queue_message_overhead:
    {default: 256, unit: "bytes", scope: "accounting", chosen_by: local, reaction: none,
     beyond: "—",
     because: "it only measures or schedules"}
  queue_reservations_per_session_max:
    {default: 65536, unit: "reservations", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005",
     because: "the asker has a reply to carry the refusal"}
  queues_per_family_max:
    {default: 100000, unit: "queues", scope: "family", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005",
     because: "the asker has a reply to carry the refusal"}
  queue_loss_window_ms:
    {default: 0, least: 0, unit: "ms", scope: "broker", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "—",
     because: "Producers cannot ask for a flush, and the queue is durable."}
  queue_attempts_max:
    {default: 0, unit: "reservations without COMPLETE, 0 for no limit", scope: "message", chosen_by: peer, operator_may_change: true, reaction: evict, least: 0,
     beyond: "dead letter (Q-18)",
     because: "Only an operator knows when work is hopeless."}
  queue_idle_secs:
    {default: 3600, unit: "s", scope: "empty queue", chosen_by: local, operator_may_change: true, reaction: evict,
     beyond: "forgotten (Q-23)",
     because: "Routes that were used once must not use up queues_per_family_max."}
  queue_index_bytes_max:
    {default: 1073741824, unit: "bytes incl. overhead", scope: "family", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005",
     because: "About four million messages."}
  queue_overhead:
    {default: 4096, unit: "bytes", scope: "accounting", chosen_by: local, reaction: none,
     beyond: "—",
     because: "What an empty queue takes in the index, beside four times its route."}
  queue_cache_bodies_max:
    {default: 1024, unit: "bodies that were read ahead, or have just come to a short queue", scope: "broker", chosen_by: local, reaction: none,
     beyond: "they are read again",
     because: "Sixteen backlogs can be read at a time."}
  queue_cache_body_max:
    {default: 4096, unit: "bytes", scope: "body that counts for queue_cache_bodies_max", chosen_by: local, reaction: none,
     beyond: "it is read alone",
     because: "A larger one fills a block of a table file by itself."}
  queue_parked_retry_ms:
    {default: 50, unit: "ms", scope: "session whose parked requests were skipped", chosen_by: local, reaction: none,
     beyond: "—",
     because: "it only measures or schedules"}
  kv_key_bytes_max:
    {default: 16384, unit: "bytes", scope: "key fields", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_INVALID_ROUTE],
     beyond: "1007",
     because: "the asker has a reply to carry the refusal"}
  kv_value_bytes_max:
    {default: 65515, minus: [route, key], unit: "bytes", scope: "104, 105", chosen_by: peer, reaction: refuse, codes: [KV_INVALID_ROUTE],
     beyond: "1007",
     because: "the asker has a reply to carry the refusal"}
  kv_scan_page_max:
    {default: 1024, unit: "entries", scope: "108 reply", chosen_by: local, reaction: end_page,
     beyond: "has_more 1",
     because: "the rest follows on the next page"}
  kv_tx_per_session_max:
    {default: 256, unit: "open transactions", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_BUSY],
     beyond: "1014",
     because: "the asker has a reply to carry the refusal"}
  kv_tx_per_family_max:
    {default: 65536, unit: "open transactions", scope: "family", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_BUSY],
     beyond: "1014",
     because: "the asker has a reply to carry the refusal"}
  kv_tx_mutations_max:
    {default: 65536, unit: "operations", scope: "transaction", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_TRANSACTION_ABORTED],
     beyond: "1010, rolled back",
     because: "the asker has a reply to carry the refusal"}
  kv_tx_bytes_max:
    {default: 16777216, unit: "bytes incl. overhead", scope: "transaction", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_TRANSACTION_ABORTED],
     beyond: "1010, rolled back",
     because: "the asker has a reply to carry the refusal"}
  kv_mutation_overhead:
    {default: 64, unit: "bytes", scope: "accounting", chosen_by: local, reaction: none,
     beyond: "—",
     because: "it only measures or schedules"}
  kv_tx_idle_ms:
    {default: 300000, unit: "ms", scope: "transaction", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_TRANSACTION_NOT_FOUND],
     beyond: "rolled back, later 1001",
     because: "the asker has a reply to carry the refusal"}
  kv_tx_total_bytes_max:
    {default: 1073741824, unit: "bytes incl. overhead and routes", scope: "broker", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_BUSY],
     beyond: "1014",
     because: "The bounds of one transaction multiply to a terabyte."}
  kv_tx_age_ms:
    {default: 300000, unit: "ms", scope: "read-only transaction", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_TRANSACTION_NOT_FOUND],
     beyond: "ended, later 1001",
     because: "It keeps old data from being freed."}
  rpc_worker_credit_max:
    {default: 1024, unit: "calls", scope: "registration", chosen_by: peer, reaction: refuse, codes: [RPC_INVALID_SUBSCRIPTION_PATTERN],
     beyond: "6012",
     because: "the asker has a reply to carry the refusal"}
  rpc_pending_max:
    {default: 4096, unit: "calls", scope: "broker", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [RPC_BACKPRESSURE],
     beyond: "6003",
     because: "the asker has a reply to carry the refusal"}
  rpc_pending_per_route_max:
    {default: 1000, unit: "calls", scope: "route", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [RPC_BACKPRESSURE],
     beyond: "6003",
     because: "the asker has a reply to carry the refusal"}
  rpc_pending_per_session_max:
    {default: 1024, unit: "calls", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [RPC_BACKPRESSURE],
     beyond: "6003",
     because: "the asker has a reply to carry the refusal"}
  rpc_running_max:
    {default: 65536, unit: "calls", scope: "broker", chosen_by: peer, operator_may_change: true, reaction: defer,
     beyond: "new calls wait, P-17",
     because: "a call that waits has bounds and a deadline of its own"}
  rpc_family_bytes_max:
    {default: 268435456, unit: "bytes of registrations, as notice_family_bytes_max", scope: "family", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [RPC_BACKPRESSURE],
     beyond: "300: 6003",
     because: "the asker has a reply to carry the refusal"}
  rpc_match_steps_max:
    {default: 65536, unit: "steps in the index, as match_steps_max", scope: "call", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [RPC_BACKPRESSURE],
     beyond: "6003",
     because: "other calls must get their turn"}
  rpc_deadlines_per_turn_max:
    {default: 256, unit: "calls", scope: "turn of a family", chosen_by: peer, reaction: defer,
     beyond: "continue in the next turn",
     because: "other commands must get their turn in between"}
  rpc_retry_ms:
    {default: 10, unit: "ms", scope: "worker without room, family without a place", chosen_by: local, reaction: none,
     beyond: "tried again, P-06",
     because: "it only measures or schedules"}
  rpc_request_body_max:
    {default: 65505, minus: [route], unit: "bytes", scope: "302", chosen_by: peer, reaction: refuse, codes: [RPC_BACKEND_ERROR],
     beyond: "6010",
     because: "the asker has a reply to carry the refusal"}
  rpc_response_body_max:
    {default: 65506, unit: "bytes", scope: "303", chosen_by: peer, reaction: refuse, codes: [RPC_BACKEND_ERROR],
     beyond: "fits no record; SDKs end the call with 6010",
     because: "the asker has a reply to carry the refusal"}
  rpc_timeout_ms:
    {default: 30000, unit: "ms", scope: "call", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [RPC_TIMEOUT],
     beyond: "6001",
     because: "the asker has a reply to carry the refusal"}
  rpc_budget_ms_max:
    {default: 86400000, unit: "ms", scope: "302 ext", chosen_by: peer, reaction: refuse, codes: [RPC_BACKEND_ERROR],
     beyond: "6010",
     because: "the asker has a reply to carry the refusal"}
  rpc_cancel_grace_ms:
    {default: 5000, unit: "ms", scope: "cancelled call", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close the worker session",
     because: "the peer broke the framing or does not read, so there is no place for an answer"}
  stream_record_bytes_max:
    {default: 65403, unit: "bytes, route + body + metadata", scope: "601", chosen_by: peer, reaction: refuse, codes: [STREAM_RECORD_TOO_LARGE],
     beyond: "2013",
     because: "the asker has a reply to carry the refusal"}
  stream_opaque_data_max:
    {default: 65530, unit: "bytes", scope: "data in 600, 602 replies", chosen_by: peer, reaction: refuse,
     beyond: "cannot be encoded",
     because: "the asker has a reply to carry the refusal"}
  stream_ingest_metadata_max:
    {default: 4096, unit: "bytes", scope: "600", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_INVALID_SELECTOR],
     beyond: "2010",
     because: "the asker has a reply to carry the refusal"}
  stream_discriminator_bytes_max:
    {default: 512, unit: "bytes", scope: "601, filter strings", chosen_by: peer, reaction: refuse, codes: [STREAM_INVALID_SELECTOR, STREAM_FILTER_INVALID_PAYLOAD],
     beyond: "601: 2010; filter: 2007",
     because: "the asker has a reply to carry the refusal"}
  stream_filter_bytes_max:
    {default: 16384, unit: "bytes", scope: "604", chosen_by: peer, reaction: refuse, codes: [STREAM_FILTER_INVALID_PAYLOAD],
     beyond: "2007",
     because: "the asker has a reply to carry the refusal"}
  stream_filter_clauses_max:
    {default: 64, unit: "clauses", scope: "604", chosen_by: peer, reaction: refuse, codes: [STREAM_FILTER_INVALID_PAYLOAD],
     beyond: "2007",
     because: "the asker has a reply to carry the refusal"}
  stream_filter_values_max:
    {default: 256, unit: "values", scope: "clause", chosen_by: peer, reaction: refuse, codes: [STREAM_FILTER_INVALID_PAYLOAD],
     beyond: "2007",
     because: "the asker has a reply to carry the refusal"}
  stream_read_items_max:
    {default: 1000, unit: "items", scope: "page", chosen_by: peer, reaction: clamp,
     beyond: "treated as 1,000",
     because: "less than asked is a valid answer"}
  stream_read_examined_max:
    {default: 10000, unit: "offsets", scope: "page", chosen_by: peer, operator_may_change: true, reaction: end_page,
     beyond: "page ends, has_more 1",
     because: "the rest follows on the next page"}
  stream_read_slice_ms:
    {default: 5, unit: "ms", scope: "page", chosen_by: local, operator_may_change: true, reaction: end_page,
     beyond: "page ends, has_more 1",
     because: "the rest follows on the next page"}
  stream_sessions_per_session_max:
    {default: 64, unit: "append sessions", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_BUSY],
     beyond: "2014",
     because: "the asker has a reply to carry the refusal"}
  stream_sessions_per_family_max:
    {default: 65536, unit: "append sessions", scope: "family", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_BUSY],
     beyond: "2014",
     because: "the asker has a reply to carry the refusal"}
  stream_session_idle_ms:
    {default: 300000, unit: "ms", scope: "append session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_SESSION_NOT_FOUND],
     beyond: "rolled back, later 2003",
     because: "the asker has a reply to carry the refusal"}
  stream_batch_events_max:
    {default: 1024, unit: "records", scope: "append session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_RECORD_TOO_LARGE],
     beyond: "2013",
     because: "the asker has a reply to carry the refusal"}
  stream_batch_bytes_max:
    {default: 4194304, unit: "bytes", scope: "append session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_RECORD_TOO_LARGE],
     beyond: "2013",
     because: "the asker has a reply to carry the refusal"}
  stream_notify_bytes_max:
    {default: 1024, unit: "bytes", scope: "609 json", chosen_by: local, reaction: refuse,
     beyond: "never larger; received: protocol.violation",
     because: "it is found before anything is sent"}
  stream_notify_merge_ms:
    {default: 25, unit: "ms", scope: "resource", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "—",
     because: "it only measures or schedules"}
  streams_per_family_max:
    {default: 1000000, unit: "resources", scope: "family", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_BUSY],
     beyond: "2014",
     because: "the asker has a reply to carry the refusal"}
  stream_family_bytes_max:
    {default: 268435456, unit: "bytes of the routes of its resources", scope: "family", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_BUSY],
     beyond: "2014",
     because: "The route of every resource is kept in memory, and those of streams_per_family_max may take 4 GB."}
  stream_batch_total_bytes_max:
    {default: 1073741824, unit: "bytes incl. overhead and routes", scope: "broker", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_BUSY],
     beyond: "2014",
     because: "The bounds of one append session multiply to 256 GiB."}
  stream_retention_bytes_per_sec:
    {default: 67108864, unit: "bytes removed in a second, incl. overhead", scope: "family", chosen_by: local, operator_may_change: true, reaction: defer,
     beyond: "retention falls behind",
     because: "It shares the disk with commits."}
  schedule_cron_bytes_max:
    {default: 256, unit: "bytes", scope: "700, 706", chosen_by: peer, reaction: refuse, codes: [SCHEDULE_INVALID_CRON],
     beyond: "7002",
     because: "the asker has a reply to carry the refusal"}
  schedule_entry_bytes_max:
    {default: 61000, unit: "bytes, route + cron + payload", scope: "700, 706", chosen_by: peer, reaction: refuse, codes: [SCHEDULE_PARSE_ERROR],
     beyond: "7004",
     because: "the asker has a reply to carry the refusal"}
  schedule_batch_max:
    {default: 256, unit: "entries", scope: "706", chosen_by: peer, reaction: refuse, codes: [SCHEDULE_PARSE_ERROR],
     beyond: "7004",
     because: "the asker has a reply to carry the refusal"}
  schedule_list_page_max:
    {default: 1000, unit: "entries", scope: "702, 707", chosen_by: peer, reaction: clamp,
     beyond: "treated as 1,000",
     because: "less than asked is a valid answer"}
  schedule_cursor_bytes_max:
    {default: 4224, unit: "bytes", scope: "707", chosen_by: peer, reaction: refuse, codes: [SCHEDULE_PARSE_ERROR],
     beyond: "7004",
     because: "the asker has a reply to carry the refusal"}
  schedules_per_family_max:
    {default: 100000, unit: "definitions", scope: "family", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [SCHEDULE_LIMIT],
     beyond: "7003",
     because: "the asker has a reply to carry the refusal"}
  schedule_family_bytes_max:
    {default: 268435456, unit: "bytes incl. overhead", scope: "family", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [SCHEDULE_LIMIT],
     beyond: "7003",
     because: "Definitions are kept in memory."}
  schedule_overhead:
    {default: 512, unit: "bytes", scope: "accounting", chosen_by: local, reaction: none,
     beyond: "—",
     because: "What a definition takes in memory beside route, cron and payload."}
  schedule_list_default:
    {default: 100, unit: "entries", scope: "702, 707", chosen_by: local, reaction: none,
     beyond: "—",
     because: "The page of a request without a limit."}
  schedule_burst_bytes_max:
    {default: 262144, unit: "bytes of definitions", scope: "occurrences that are delivered at once", chosen_by: local, reaction: none,
     beyond: "continue with the next burst (H-08)",
     because: "A sixteenth of the NOTIFY budget of a session, as storage_slice_max is of its frames."}
  schedule_spread_ms:
    {default: 750, unit: "ms", scope: "bursts of one minute", chosen_by: local, reaction: none,
     beyond: "—",
     because: "The rest of the second of H-08 is for the flush of the claim and the last burst."}
  schedule_claim_ahead_secs:
    {default: 3600, unit: "s", scope: "start of the broker", chosen_by: local, reaction: none,
     beyond: "the claim is ignored (H-07)",
     because: "A clock that was far ahead must not silence schedules beyond a restart."}
