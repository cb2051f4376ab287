# yaml-language-server: $schema=schema/bounds.schema.json
# Every limit of the protocol. generated/docs/limits.md is generated from this file.
# Fields: unit and scope say what is counted, chosen_by whose value is compared, reaction and because what happens beyond it.
# A limit of the whole broker (its scope starts with "broker") that a peer can fill has `share: true` (A-26) or `no_share` with the reason.
bounds:
  record_value_max:
    {default: 65535, unit: "bytes", scope: "record", chosen_by: peer, reaction: refuse,
     beyond: "cannot be encoded; sender error before sending",
     because: "the header carries a 16-bit length"}
  reply_value_max:
    {default: 65524, unit: "bytes", scope: "reply value", chosen_by: local, reaction: end_page,
     beyond: "pages are cut short; no reply is larger",
     because: "a correlated reply shares its transport message with the 11-byte correlation record"}
  frame_send_max:
    {default: 65540, unit: "bytes", scope: "transport message S→C", chosen_by: local, reaction: none,
     beyond: "never sent",
     because: "public Fitz clients reject larger transport messages (C-20)"}
  frame_recv_max:
    {default: 1048576, least: 4644, unit: "bytes", scope: "transport message C→S", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `frame too large` (WS 1009)",
     because: "a peer must not choose how much the broker buffers for an incomplete message"}
  sdk_frame_recv_max:
    {default: 1048576, unit: "bytes", scope: "transport message S→C, SDK", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "connection lost, protocol.violation",
     because: "a broker must not choose how much a client keeps"}
  preauth_frame_max:
    {default: 65701, unit: "bytes", scope: "first transport message on a token listener", chosen_by: peer, reaction: close,
     beyond: "close `frame too large`",
     because: "it fits the largest CONNECT plus the largest CLIENT_HELLO"}
  preauth_grace_ms:
    {default: 3000, unit: "ms without a complete first record", scope: "connection", chosen_by: peer, reaction: evict,
     beyond: "counts towards preauth_sessions_max and preauth_per_address_max, and can be evicted at connections_max",
     because: "distant clients that reconnect together through one address need time to send"}
  preauth_sessions_max:
    {default: 8192, unit: "sessions without a complete first record after preauth_grace_ms, TLS and HTTP upgrade included", scope: "broker", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "the oldest of them is reset (`connect timeout`)",
     no_share: {because: "these connections have no tenant yet, and new ones are never evicted"},
     because: "a silent connection cannot be sent an error, and the oldest is the least likely to send anything"}
  preauth_per_address_max:
    {default: 8192, unit: "the same, per remote address", scope: "address", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "the oldest of that address is reset (`connect timeout`)",
     because: "one address must not use up all slots; by default it may, because a whole fleet may connect through one proxy"}
  inbound_total_bytes_max:
    {default: 268435456, unit: "receive buffer bytes", scope: "broker", share: true, chosen_by: peer, operator_may_change: true, reaction: pause,
     beyond: "stop reading the sessions with the largest partial messages until usage drops",
     because: "Per-session limits alone do not protect the broker's memory. Unless it is set, fitzd lowers it on a machine with little memory (Q-25)."}
  records_per_frame_max:
    {default: 256, unit: "records", scope: "transport message", chosen_by: peer, reaction: close,
     beyond: "close `bad frame`",
     because: "boundaries of all records are checked before the first is executed"}
  http_header_bytes_max:
    {default: 16384, unit: "bytes", scope: "WebSocket upgrade", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "431 and close",
     because: "an unauthenticated peer must not choose how much the broker buffers"}
  http_body_bytes_max:
    {default: 1048576, unit: "bytes of JSON", scope: "HTTP request", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "413 and close",
     because: "a JSON body is held whole; larger payloads are uploaded as raw bodies"}
  http_bodies_total_bytes_max:
    {default: 67108864, unit: "bytes of HTTP bodies in memory", scope: "broker", share: true, chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "503 with Retry-After",
     because: "per-request limits alone do not protect the broker's memory"}
  http_small_body_bytes:
    {default: 32768, unit: "bytes of HTTP bodies in memory", scope: "HTTP request", chosen_by: local, reaction: none,
     beyond: "the rest counts for http_bodies_total_bytes_max",
     because: "a heartbeat or a job's result must not wait for room that slow large bodies hold; connections_max limits the sum"}
  http_query_token_ms_max:
    {default: 600000, unit: "ms until the JWT expires", scope: "access_token of an event stream", chosen_by: peer, reaction: refuse,
     beyond: "401",
     because: "proxies and browsers record URLs"}
  http_verified_tokens_bytes_max:
    {default: 4194304, unit: "bytes of JWTs whose verification is remembered", scope: "broker", no_share: {because: "a JWT that is forgotten is only verified again"}, chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "a random one is forgotten, and verified again at its next request",
     because: "checking a signature costs more than most requests"}
  http_audited_sign_ins_max:
    {default: 256, unit: "credentials whose sign-in is audited", scope: "HTTP connection", chosen_by: peer, reaction: evict,
     beyond: "all are forgotten, and audited again at their next request",
     because: "a proxy sends the requests of many users over one connection"}
  http_json_depth_max:
    {default: 64, unit: "nested arrays and objects", scope: "HTTP request", chosen_by: peer, reaction: refuse,
     beyond: "400",
     because: "a peer must not choose how deep a parser recurses"}
  http_wait_ms_max:
    {default: 300000, least: 30000, unit: "ms of a wait or an RPC timeout", scope: "HTTP request", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "400",
     because: "a waiting request occupies a connection, and has no heartbeat that shows its client to be alive"}
  http_idle_ms:
    {default: 75000, least: 1000, unit: "ms without a request", scope: "HTTP connection", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close",
     because: "an idle connection counts for connections_max"}
  http_event_keepalive_ms:
    {default: 15000, least: 100, unit: "ms without an event", scope: "HTTP event stream", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "send a comment",
     because: "proxies close a silent response"}
  connections_max:
    {default: 10000, unit: "connections, and sessions whose leases outlast theirs", scope: "broker", share: true, chosen_by: peer, operator_may_change: true, reaction: pause,
     beyond: "stop accepting; new connections wait in the listen backlog",
     because: "closing after accepting would look like a rejected JWT (C-26)"}
  connections_per_address_max:
    {default: 0, least: 0, unit: "connections as for connections_max, 0 for no limit", scope: "address", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "the new connection is reset",
     because: "one peer must not use up all slots; by default it may, because a whole fleet may connect through one proxy"}
  admin_connections_max:
    {default: 192, unit: "connections", scope: "admin interface", chosen_by: peer, reaction: evict,
     beyond: "the oldest of them is closed",
     because: "a health check must get through while others hold connections"}
  descriptors_reserved:
    {default: 256, unit: "file descriptors", scope: "broker", chosen_by: local, reaction: none,
     beyond: "the remaining file descriptors limit the connections if they are fewer than connections_max",
     because: "the admin interface and files need descriptors when clients use all others"}
  close_unread_ms:
    {default: 5000, unit: "ms from the close", scope: "connection whose peer has not closed", chosen_by: peer, reaction: close,
     beyond: "connection reset, until then it counts for connections_max",
     because: "the kernel would otherwise keep unread data for minutes"}
  quic_handshakes_max:
    {default: 1024, unit: "handshakes in progress, each of which also counts for connections_max", scope: "QUIC listener", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "the new connection is refused",
     because: "A handshake takes memory and CPU before its peer is known."}
  quic_streams_max:
    {default: 32, unit: "open streams, each of which counts for connections_max", scope: "QUIC connection", chosen_by: peer, reaction: defer,
     beyond: "the client gets no credit for another stream",
     because: "A client needs its main session, one for each transfer, and room for those that are closing."}
  quic_backlog_max:
    {default: 1024, unit: "streams that wait to become sessions", scope: "QUIC listener", chosen_by: peer, reaction: close,
     beyond: "the new stream is reset",
     because: "It stands for the listen backlog of TCP, and each of these streams may fill its window."}
  quic_window_bytes:
    {default: 262144, least: 65536, unit: "received bytes that the session has not read", scope: "QUIC stream", chosen_by: peer, operator_may_change: true, reaction: pause,
     beyond: "the client's writes on that stream wait",
     because: "It stands for the receive buffer of a TCP socket, and limits an upload to one window per round trip."}
  quic_idle_ms:
    {default: 60000, unit: "ms without a packet", scope: "QUIC connection", chosen_by: peer, reaction: close,
     beyond: "the connection is lost, which does not prove that the peer has gone",
     because: "No packet tells of a peer that was killed, and a session may have no heartbeats."}
  quic_keep_alive_ms:
    {default: 10000, unit: "ms without a packet", scope: "QUIC connection of an SDK", chosen_by: local, reaction: none,
     beyond: "the client sends a keep-alive packet",
     because: "It keeps a NAT's mapping, and tells the broker of a new address."}
  sdk_quic_handshake_ms:
    {default: 5000, unit: "ms without an answer", scope: "QUIC handshake of an SDK", chosen_by: local, reaction: close,
     beyond: "conn.refused, which says that UDP may be blocked",
     because: "A firewall drops UDP without an error."}
  sdk_quic_transfer_streams_max:
    {default: 16, unit: "sessions for transfers", scope: "SDK client over QUIC", chosen_by: local, reaction: none,
     beyond: "transfers share the stream that has the fewest",
     because: "Each counts for connections_max and quic_streams_max."}
  sdk_quic_window_bytes:
    {default: 1048576, unit: "received bytes that the session has not read", scope: "QUIC stream of an SDK", chosen_by: peer, reaction: pause,
     beyond: "the broker's writes on that stream wait",
     because: "It limits the client's memory, and a download to one window per round trip."}
  predecessor_wait_ms:
    {default: 1000, unit: "ms", scope: "start at a data directory that another process owns", chosen_by: local, reaction: refuse,
     beyond: "startup fails",
     because: "A killed broker keeps its directory and ports until the kernel has cleaned up, which takes tens of milliseconds after an fsync."}
  log_buffer_bytes:
    {default: 1048576, unit: "bytes of lines that are not written yet", scope: "log of the broker", chosen_by: local, reaction: drop,
     beyond: "line dropped and counted",
     because: "a slow log reader must not block the broker"}
  connect_wait_ms:
    {default: 10000, least: 1000, unit: "ms", scope: "session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "reset (`connect timeout`)",
     because: "an idle connection must not hold a slot"}
  session_in_flight_max:
    {default: 512, unit: "executing requests", scope: "session", chosen_by: peer, operator_may_change: true, reaction: pause,
     beyond: "stop reading the session",
     because: "backpressure keeps a client that reads its replies connected"}
  session_malformed_max:
    {default: 100, unit: "malformed requests", scope: "session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `too many malformed requests`",
     because: "a client that keeps sending malformed requests is broken"}
  session_read_pause_frames:
    {default: 128, unit: "queued answers", scope: "session", chosen_by: peer, operator_may_change: true, reaction: pause,
     beyond: "stop reading the session",
     because: "backpressure keeps a client that reads its replies connected"}
  session_read_pause_bytes:
    {default: 8388608, unit: "queued answer bytes", scope: "session", chosen_by: peer, operator_may_change: true, reaction: pause,
     beyond: "stop reading the session",
     because: "backpressure keeps a client that reads its replies connected"}
  session_postponed_bytes_max:
    {default: 2097152, unit: "bytes of requests read during a read pause, each counted with 64 more", scope: "session", chosen_by: peer, reaction: pause,
     beyond: "stop reading the session",
     because: "It exceeds what an SDK sends ahead of a renewal."}
  session_unsent_bytes:
    {default: 131072, unit: "unsent bytes in the kernel", scope: "session", chosen_by: local, reaction: defer,
     beyond: "frames stay in the outbound queue",
     because: "The reply to a renewal cannot overtake what the kernel has taken."}
  session_answer_frames_max:
    {default: 512, unit: "frames", scope: "session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `slow consumer`",
     because: "a peer that does not read cannot be sent an error"}
  session_answer_bytes_max:
    {default: 33554432, least: 65540, unit: "bytes", scope: "session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `slow consumer`",
     because: "a peer that does not read cannot be sent an error"}
  session_notify_frames_max:
    {default: 16384, unit: "frames", scope: "session", chosen_by: peer, operator_may_change: true, reaction: drop,
     beyond: "drop the NOTIFY, then W-83",
     because: "a notification may be dropped if the loss is reported"}
  session_notify_bytes_max:
    {default: 4194304, least: 8192, unit: "bytes", scope: "session", chosen_by: peer, operator_may_change: true, reaction: drop,
     beyond: "drop the NOTIFY, then W-83",
     because: "a notification may be dropped if the loss is reported"}
  session_notify_reserve_percent:
    {default: 25, unit: "percent of the NOTIFY budget that Notice and Schedule leave free", scope: "session", chosen_by: peer, reaction: drop,
     beyond: "drop the NOTIFY, then W-83",
     because: "notices must not end the registrations of other domains"}
  session_rpc_frames_max:
    {default: 1024, unit: "frames", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "302: the worker has no credit above half; 303: close; 305: status 6 or close (wire.md section 9)",
     because: "a slow worker or caller must not fill the broker's memory"}
  session_rpc_bytes_max:
    {default: 8388608, unit: "bytes", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "as session_rpc_frames_max",
     because: "a slow worker or caller must not fill the broker's memory"}
  outbound_total_bytes_max:
    {default: 1073741824, least: 131072, unit: "bytes", scope: "broker", share: true, chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "remove registrations and their queued NOTIFY frames, then close the session with the largest backlog",
     because: "a client can resubscribe, and a worker must not lose its leases because it also subscribes"}
  read_ahead_bytes:
    {default: 32768, unit: "bytes", scope: "one read from a socket", chosen_by: local, reaction: none,
     beyond: "—",
     because: "a tuning or accounting value; nothing is rejected"}
  read_ahead_buffers_max:
    {default: 256, unit: "buffers of read_ahead_bytes with bytes that are not taken yet", scope: "broker", chosen_by: peer, reaction: defer,
     beyond: "sockets use small reads",
     no_share: {because: "a session without such a buffer is still read, with more system calls"},
     because: "paused sessions must not hold unlimited memory"}
  session_batch_records_max:
    {default: 64, unit: "records that are executed while frames wait to be written", scope: "session", chosen_by: local, reaction: defer,
     beyond: "the frames are written first",
     because: "a reply must not wait for a long burst of later requests"}
  session_read_timeout_ms:
    {default: 30000, least: 1000, unit: "ms from the first byte of a transport message", scope: "session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `idle`",
     because: "a peer that stops sending must not keep its session"}
  session_write_timeout_ms:
    {default: 30000, least: 1000, unit: "ms", scope: "session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `write timeout`",
     because: "a peer that does not read cannot be sent an error"}
  correlation_table_max:
    {default: 8192, unit: "ids in flight", scope: "session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `too many labels`",
     because: "every ID in flight takes memory, and a well-behaved client stays far below the limit"}
  cancel_memory_max:
    {default: 256, unit: "completed ids", scope: "session", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "oldest forgotten, CANCEL answers 2, 304 status 5",
     because: "the oldest is the least useful, and its loss is reported or counted"}
  heartbeat_ms:
    {default: 10000, least: 0, unit: "ms", scope: "session", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "client sends PING",
     because: "a tuning or accounting value; nothing is rejected"}
  session_idle_ms:
    {default: 30000, least: 1000, unit: "ms", scope: "negotiated session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close `idle`",
     because: "a peer that stops sending must not keep its session"}
  sdk_request_timeout_ms:
    {default: 10000, unit: "ms", scope: "SDK request, waiting not counted", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "request.timeout",
     because: "a call must not wait indefinitely"}
  sdk_close_timeout_ms:
    {default: 5000, unit: "ms", scope: "closing a client, release of its leases included", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "the rest is abandoned and counted",
     because: "a client must be able to shut down in bounded time"}
  sdk_list_parallel_max:
    {default: 4, unit: "listings of observers at a time", scope: "SDK client", chosen_by: local, reaction: defer,
     beyond: "wait, first in first out",
     because: "the caller is local and can wait"}
  sdk_peer_timeout_ms:
    {default: 25000, unit: "ms", scope: "SDK session", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "conn.lost",
     because: "only a new session restores a known state"}
  drain_grace_ms:
    {default: 25000, unit: "ms", scope: "broker", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "remaining sessions closed `going away`",
     because: "clients need time to finish their work and disconnect"}
  domain_mailbox_max:
    {default: 16384, unit: "commands", scope: "tenant and domain", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "\"not accepted\" code of the domain",
     because: "only that request needs to fail"}
  domain_mailbox_bytes_max:
    {default: 67108864, unit: "bytes of queued commands incl. 256 each", scope: "tenant and domain", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "\"not accepted\" code of the domain",
     because: "only that request needs to fail"}
  command_deadline_control_ms:
    {default: 1000, unit: "ms", scope: "command of lease, notice, rpc, schedule", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "E-10, E-11",
     because: "a request must not wait indefinitely in an overloaded broker"}
  command_deadline_kv_ms:
    {default: 4000, unit: "ms", scope: "KV command", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "E-11",
     because: "a request must not wait indefinitely in an overloaded broker"}
  command_deadline_stream_ms:
    {default: 4000, unit: "ms", scope: "Stream command", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "E-11",
     because: "a request must not wait indefinitely in an overloaded broker"}
  command_deadline_queue_ms:
    {default: 60000, unit: "ms", scope: "Queue command, waiting not counted", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "E-11",
     because: "a request must not wait indefinitely in an overloaded broker"}
  domain_deadline_ms:
    {default: 4000, unit: "ms", scope: "command of a user's domain, waiting not counted", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "E-10, E-11",
     because: "a request must not wait indefinitely in an overloaded broker"}
  domain_waiters_max:
    {default: 65536, unit: "parked requests of a user's domain", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "the request fails with the domain's code for not accepted",
     because: "a client must not choose how much memory the broker uses"}
  domain_waiters_per_session_max:
    {default: 1024, unit: "parked requests of a user's domain", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "the request fails with the domain's code for not accepted",
     because: "one client must not use up the tenant's limit"}
  domain_timers_max:
    {default: 262144, unit: "timers of a user's domain", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "After returns an error",
     because: "a client must not choose how much memory the broker uses"}
  domain_close_hooks_max:
    {default: 262144, unit: "close hooks of a user's domain", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "OnClose returns an error",
     because: "a client must not choose how much memory the broker uses"}
  domain_close_hooks_per_session_max:
    {default: 16384, unit: "close hooks of a user's domain", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "OnClose returns an error",
     because: "one client must not use up the tenant's limit"}
  domain_outbox_bytes_max:
    {default: 33554432, unit: "bytes of a user's domain's replies and pushes that wait for the store, each counted with 256 more", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "requests are not accepted, and timers wait",
     because: "a stalled disk must not fill the memory"}
  domain_batch_bytes_max:
    {default: 1048576, unit: "bytes of stored changes, each counted with 256 more", scope: "command or callback of a user's domain", chosen_by: peer, reaction: refuse,
     beyond: "none of its changes is stored",
     because: "one write must not delay the other tenants"}
  domain_token_block:
    {default: 16384, unit: "fencing tokens", scope: "write of a user's domain", chosen_by: local, reaction: none,
     beyond: "the next block is reserved in the store",
     because: "most tokens need no write, and a block leads the clock by less than a restart takes"}
  error_message_max:
    {default: 900, unit: "bytes", scope: "error message", chosen_by: local, reaction: cut,
     beyond: "the sender truncates at a character boundary; an SDK accepts up to record_value_max and keeps the first 900 bytes",
     because: "a human-readable message can be truncated"}
  close_reason_max:
    {default: 123, unit: "bytes", scope: "WebSocket close text", chosen_by: local, reaction: cut,
     beyond: "truncated",
     because: "a human-readable message can be truncated"}
  reason_text_max:
    {default: 256, unit: "bytes", scope: "GOAWAY, SUB_ENDED reason", chosen_by: local, reaction: cut,
     beyond: "the sender truncates; receiving a longer one is protocol.violation",
     because: "a human-readable message can be truncated"}
  service_name_max:
    {default: 128, unit: "bytes", scope: "message 5", chosen_by: peer, reaction: refuse,
     beyond: "dropped and counted",
     because: "the name is for display only, and the message has no reply"}
  sdk_name_max:
    {default: 64, unit: "bytes", scope: "message 240", chosen_by: peer, reaction: close,
     beyond: "close `bad control record`",
     because: "the value is for display only, and the message has no reply to carry an error"}
  sdk_version_max:
    {default: 64, unit: "bytes", scope: "message 240", chosen_by: peer, reaction: close,
     beyond: "close `bad control record`",
     because: "the value is for display only, and the message has no reply to carry an error"}
  hello_ext_max:
    {default: 1024, unit: "bytes", scope: "SERVER_HELLO extension, SDK", chosen_by: peer, reaction: refuse,
     beyond: "protocol.violation",
     because: "a broker must not choose how much a client keeps"}
  token_bytes_max:
    {default: 16384, least: 128, unit: "bytes", scope: "CONNECT", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "CONNECT is rejected",
     because: "an unauthenticated peer must not choose how much work its JWT costs"}
  token_nbf_leeway_ms:
    {default: 5000, unit: "ms", scope: "nbf of a token", chosen_by: peer, reaction: refuse,
     beyond: "CONNECT is rejected",
     because: "issuer and broker clocks differ, and a new JWT is used at once"}
  access_check_ms:
    {default: 1000, unit: "ms", scope: "session with recheck_access", chosen_by: local, reaction: none,
     beyond: "the session's JWT or principal is checked again",
     because: "together with the 10 s in which a changed file is noticed and token_grace_ms, it must stay below 15 s"}
  token_grace_ms:
    {default: 3000, unit: "ms", scope: "session whose JWT is no longer valid", chosen_by: peer, reaction: close,
     beyond: "close `access withdrawn`",
     because: "a client cannot foresee that a key is replaced, and needs time to fetch a JWT"}
  token_refresh_ahead_ms:
    {default: 60000, unit: "ms", scope: "JWT of a session with recheck_access", chosen_by: local, reaction: none,
     beyond: "TOKEN_NEEDED is sent this long before the JWT expires, or after half its remaining life if that is later",
     because: "an issuer that is down for a moment must not cost a session"}
  token_refresh_pause_ms:
    {default: 2000, unit: "ms", scope: "session with recheck_access", chosen_by: local, reaction: none,
     beyond: "TOKEN_NEEDED is sent again",
     because: "many token sources return a cached JWT until shortly before it expires"}
  token_refresh_warning_ms:
    {default: 10000, unit: "ms", scope: "JWT of a session with recheck_access", chosen_by: local, reaction: none,
     beyond: "with less time left, a NEW_TOKEN that repeats the JWT gets a reason",
     because: "a program with a fixed JWT must be warned before it loses its leases"}
  revocations_max:
    {default: 10000, unit: "revoked subjects and token ids", scope: "tenant", chosen_by: local, reaction: refuse,
     beyond: "another revocation is rejected until one has ended or is undone",
     because: "all are kept in memory, and dropping one would admit a revoked client"}
  revocation_value_bytes_max:
    {default: 1024, unit: "bytes", scope: "revoked subject or token id", chosen_by: local, reaction: refuse,
     beyond: "the revocation is rejected",
     because: "all are kept in memory"}
  admin_tokens_file_bytes_max:
    {default: 1048576, unit: "bytes", scope: "admin_tokens_file", chosen_by: local, reaction: refuse,
     beyond: "the file is rejected, and the previous tokens stay in service",
     because: "the wrong file must not be read into memory"}
  audit_source_events_max:
    {default: 50, unit: "audit lines in a second", scope: "kind of event, identity and address", chosen_by: peer, reaction: clamp,
     beyond: "further events are counted in one line that names the source; an admin's reads and changes have no limit",
     because: "one client must not fill the log, or push the events of others out of it"}
  audit_source_routes_max:
    {default: 1024, unit: "routes in a second", scope: "definitions or policy changes of one operation, identity and address", chosen_by: peer, reaction: clamp,
     beyond: "further events are counted in one line that names the source",
     because: "a program that defines its schedules at once must not lose their names, and each route takes memory"}
  audit_sources_max:
    {default: 1024, unit: "identities and addresses in a second", scope: "kind of event and tenant", chosen_by: peer, reaction: clamp,
     beyond: "the events of further sources are counted in one line",
     because: "peers choose their addresses, and each source takes memory"}
  audit_value_bytes_max:
    {default: 1024, unit: "bytes", scope: "value in an audit line", chosen_by: peer, reaction: clamp,
     beyond: "it is cut, and ends with an ellipsis",
     because: "a peer must not choose the size of a log line"}
  token_json_depth_max:
    {default: 16, unit: "levels", scope: "token", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "CONNECT is rejected",
     because: "an unauthenticated peer must not choose how much work its JWT costs"}
  permissions_max:
    {default: 1024, unit: "entries", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "CONNECT is rejected",
     because: "an unauthenticated peer must not choose how much work its JWT costs"}
  permission_bytes_max:
    {default: 4102, unit: "bytes", scope: "permission entry (pattern + `#write`)", chosen_by: peer, reaction: refuse,
     beyond: "CONNECT is rejected",
     because: "an unauthenticated peer must not choose how much work its JWT costs"}
  families_max:
    {default: 1024, unit: "tenants", scope: "broker", chosen_by: local, operator_may_change: true, reaction: refuse,
     beyond: "configuration rejected",
     because: "the configuration is validated at startup"}
  family_name_bytes_max:
    {default: 64, unit: "bytes", scope: "name in family_names", chosen_by: local, reaction: refuse,
     beyond: "configuration rejected",
     because: "Every status has each tenant's name, and a table must have room for it."}
  jwks_keys_tried_max:
    {default: 4, unit: "keys", scope: "JWT without a key id", chosen_by: peer, reaction: refuse,
     beyond: "CONNECT is rejected; the issuer must name its key in kid",
     because: "old and new keys overlap during a rotation, but a forged JWT must not cost a check of every key"}
  jwks_keys_max:
    {default: 64, unit: "keys", scope: "issuer", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "key set rejected; the old one stays in use",
     because: "an issuer must not choose how much memory its key set takes"}
  jwks_response_bytes_max:
    {default: 262144, least: 1024, unit: "bytes", scope: "key set response", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "key set rejected; the old one stays in use",
     because: "an issuer must not choose how much memory its key set takes"}
  route_bytes_max:
    {default: 4096, unit: "bytes", scope: "route or pattern field", chosen_by: peer, reaction: refuse,
     beyond: "reason `too_long`",
     because: "only that request needs to fail"}
  route_segments_max:
    {default: 64, unit: "segments", scope: "route or pattern field", chosen_by: peer, reaction: refuse,
     beyond: "reason `too_many_segments`",
     because: "only that request needs to fail"}
  containment_segments_max:
    {default: 127, unit: "segments of both patterns", scope: "permission check", chosen_by: peer, reaction: refuse,
     beyond: "not contained, denied",
     because: "only that request needs to fail"}
  containment_states_max:
    {default: 16384, unit: "states", scope: "permission check", chosen_by: peer, reaction: refuse,
     beyond: "not contained, denied",
     because: "only that request needs to fail"}
  wildcard_subs_per_session_max:
    {default: 128, unit: "registrations", scope: "session and domain", chosen_by: peer, reaction: refuse,
     beyond: "the domain's subscription limit code (W-93)",
     because: "only that request needs to fail"}
  subs_per_session_max:
    {default: 1024, unit: "registrations", scope: "session and domain", chosen_by: peer, reaction: refuse,
     beyond: "the domain's subscription limit code (W-93)",
     because: "only that request needs to fail"}
  subs_per_family_max:
    {default: 1000000, unit: "registrations", scope: "tenant and domain", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "\"not accepted\" code of the domain",
     because: "only that request needs to fail"}
  fanout_slice_max:
    {default: 1024, unit: "targets", scope: "one event", chosen_by: peer, operator_may_change: true, reaction: defer,
     beyond: "continue in the next batch",
     because: "other commands must be able to run in between"}
  match_steps_max:
    {default: 512, unit: "nodes entered and segments looked up in an index of flexible depth", scope: "slice of one event", chosen_by: peer, operator_may_change: true, reaction: defer,
     beyond: "continue in the next batch",
     because: "other commands must be able to run in between"}
  match_patterns_max:
    {default: 1024, unit: "different matching patterns of flexible depth that are kept at a time", scope: "one event", chosen_by: peer, reaction: defer,
     beyond: "their registrations are served before the search continues (R-35)",
     because: "an unfinished event must need little memory"}
  sdk_in_flight_max:
    {default: 256, unit: "requests", scope: "SDK client", chosen_by: local, operator_may_change: true, reaction: defer,
     beyond: "wait in the SDK queue",
     because: "the caller is local and can wait"}
  sdk_queue_max:
    {default: 1024, unit: "requests", scope: "SDK client", chosen_by: local, operator_may_change: true, reaction: refuse,
     beyond: "a connected client waits until the request timeout; request.overload then, while disconnected, or if the program sets a limit of the queue",
     because: "the caller is local and can wait"}
  sdk_queue_bytes_max:
    {default: 8388608, unit: "bytes of queued requests", scope: "SDK client", chosen_by: local, operator_may_change: true, reaction: refuse,
     beyond: "as sdk_queue_max; a request that can never fit fails at once",
     because: "the caller is local and can wait"}
  sdk_cancelled_max:
    {default: 4096, unit: "abandoned requests whose last reply is outstanding", scope: "SDK client", chosen_by: local, operator_may_change: true, reaction: close,
     beyond: "the SDK reconnects",
     because: "only a new session restores a known state"}
  sdk_status_events:
    {default: 64, unit: "events per status reader", scope: "SDK client", chosen_by: local, operator_may_change: true, reaction: evict,
     beyond: "the oldest is dropped, and the reader gets `missed(n)`",
     because: "a lagging reader wants the newest events and a count of those it missed"}
  sdk_events_max:
    {default: 1024, unit: "events for hooks and logger", scope: "SDK client", chosen_by: local, operator_may_change: false, reaction: drop,
     beyond: "the event is dropped",
     because: "a slow logger must not delay the client"}
  sdk_metric_routes_max:
    {default: 100, unit: "queue routes and selectors that metrics name", scope: "SDK client", chosen_by: local, reaction: none,
     beyond: "further ones are recorded as `_OTHER`",
     because: "each route adds time series that last as long as the process"}
  sdk_queue_unsettled_max:
    {default: 1024, unit: "finished messages whose SETTLE is not answered", scope: "SDK consumer", chosen_by: local, reaction: pause,
     beyond: "the consumer takes no more messages",
     because: "These jobs run again if the worker crashes."}
  sdk_sub_buffer_max:
    {default: 1024, unit: "notifications", scope: "SDK subscription", chosen_by: peer, operator_may_change: true, reaction: drop,
     beyond: "sub.lost with dropped count; notices: the oldest is dropped and counted (N-14)",
     because: "the caller still gets the count"}
  sdk_publish_window_bytes:
    {default: 524288, unit: "bytes of publishes, calls, answers and large requests behind the last answered barrier, each counted with sdk_publish_overhead", scope: "SDK session", chosen_by: local, reaction: defer,
     beyond: "wait in the SDK queue (N-12)",
     because: "renewals and heartbeats must not queue behind more data"}
  sdk_small_request_bytes:
    {default: 1024, unit: "bytes", scope: "SDK request", chosen_by: local, reaction: defer,
     beyond: "it counts for sdk_publish_window_bytes",
     because: "sdk_in_flight_max limits how much the smaller ones can delay a renewal."}
  sdk_publish_overhead:
    {default: 1024, unit: "bytes", scope: "publish, call or frame", chosen_by: local, reaction: none,
     beyond: "—",
     because: "a tuning or accounting value; nothing is rejected"}
  sdk_answer_bytes_max:
    {default: 16777216, unit: "unread bytes, each frame with sdk_frame_overhead", scope: "call", chosen_by: peer, reaction: refuse,
     beyond: "the call is cancelled, P-42",
     because: "the SDK must keep reading for its other calls and its leases"}
  sdk_frame_overhead:
    {default: 64, unit: "bytes", scope: "unread frame of an answer", chosen_by: local, reaction: none,
     beyond: "—",
     because: "a tuning or accounting value; nothing is rejected"}
  sdk_refusals_max:
    {default: 256, unit: "pairs of route and code between two reports", scope: "SDK client", chosen_by: peer, reaction: drop,
     beyond: "counted in one more entry without a route (N-13)",
     because: "the caller still gets the count"}
  lease_owner_bytes_max:
    {default: 512, unit: "bytes", scope: "owner_id field", chosen_by: peer, reaction: refuse, codes: [LEASE_BAD_REQUEST],
     beyond: "5008",
     because: "only that request needs to fail"}
  lease_ttl_secs_max:
    {default: 31536000, unit: "s", scope: "400, 401", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_BAD_REQUEST],
     beyond: "5008",
     because: "only that request needs to fail"}
  lease_wait_secs_max:
    {default: 30, unit: "s", scope: "400", chosen_by: peer, reaction: refuse, codes: [LEASE_BAD_REQUEST],
     beyond: "5008",
     because: "only that request needs to fail"}
  lease_waiters_per_key_max:
    {default: 100, unit: "waiters", scope: "route", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_QUEUE_FULL],
     beyond: "5007",
     because: "only that request needs to fail"}
  lease_waiters_per_session_max:
    {default: 4096, unit: "waiters", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_QUEUE_FULL],
     beyond: "5007",
     because: "only that request needs to fail"}
  lease_waiters_per_family_max:
    {default: 100000, unit: "waiters", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_QUEUE_FULL],
     beyond: "5007",
     because: "only that request needs to fail"}
  lease_waiter_labels_max:
    {default: 8, unit: "correlated requests", scope: "waiter", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_BAD_REQUEST],
     beyond: "5008",
     because: "only that request needs to fail"}
  leases_per_session_max:
    {default: 65536, unit: "leases", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_QUEUE_FULL],
     beyond: "5007",
     because: "only that request needs to fail"}
  leases_per_family_max:
    {default: 1000000, unit: "leases", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_QUEUE_FULL],
     beyond: "5007",
     because: "only that request needs to fail"}
  lease_session_bytes_max:
    {default: 33554432, least: 1024, unit: "bytes of leases, waiters and registrations: allocated capacity + 256 each", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [LEASE_QUEUE_FULL, LEASE_BAD_REQUEST],
     beyond: "5007; on 407 5008 with the fixed text `subscription memory limit exceeded`",
     because: "only that request needs to fail"}
  lease_family_bytes_max:
    {default: 1073741824, least: 1024, unit: "the same", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "5007, also on 407",
     because: "only that request needs to fail"}
  lease_fanout_jobs_max:
    {default: 1024, unit: "unfinished fan-outs", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: pause,
     beyond: "the tenant accepts no commands until below the limit",
     because: "backpressure loses no notification"}
  lease_acquired_at_bytes_max:
    {default: 64, unit: "bytes", scope: "acquired_at received by an SDK", chosen_by: peer, reaction: refuse,
     beyond: "protocol.violation",
     because: "a broker must not choose how much a client keeps"}
  lease_owner_recv_bytes_max:
    {default: 1024, unit: "bytes", scope: "owner_id received by an SDK", chosen_by: peer, reaction: refuse,
     beyond: "protocol.violation",
     because: "a broker must not choose how much a client keeps"}
  lease_expiry_lag_ms:
    {default: 50, unit: "ms", scope: "deadline", chosen_by: local, reaction: none,
     beyond: "metric fitz_lease_expiry_lag_seconds",
     because: "a tuning or accounting value; nothing is rejected"}
  lease_slice_pushes_max:
    {default: 16384, unit: "notifications", scope: "sweep or fan-out slice", chosen_by: peer, operator_may_change: true, reaction: defer,
     beyond: "continue in the next batch",
     because: "a mass expiry with many observers must not delay other commands"}
  lease_expiry_slice_max:
    {default: 1024, unit: "deadlines", scope: "sweep slice", chosen_by: peer, operator_may_change: true, reaction: defer,
     beyond: "continue in the next batch",
     because: "other commands must be able to run in between"}
  lease_list_page_default:
    {default: 100, unit: "items", scope: "410", chosen_by: local, reaction: none,
     beyond: "—",
     because: "a tuning or accounting value; nothing is rejected"}
  lease_recent_grants_max:
    {default: 16384, unit: "latest grants that are in no ordered map yet", scope: "tenant", chosen_by: local, reaction: defer,
     beyond: "the oldest is indexed",
     because: "a listing must index them first"}
  lease_list_page_max:
    {default: 500, unit: "items", scope: "410", chosen_by: peer, reaction: clamp,
     beyond: "treated as 500",
     because: "returning less than requested is valid"}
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
  lease_store_wait_ms:
    {default: 2000, unit: "ms", scope: "write of a single broker that a grant waits for", chosen_by: local, reaction: refuse, codes: [LEASE_QUEUE_FULL],
     beyond: "5007 for each request that needs a write, until that one has finished (L-03)",
     because: "the session's renewals wait behind the request"}
  lease_snapshots_per_session_max:
    {default: 64, unit: "retained snapshots", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "one that lease_snapshot_yield_ms allows is evicted (LC-07), else 5007",
     because: "only that request needs to fail"}
  lease_snapshots_max:
    {default: 10000, unit: "retained snapshots", scope: "broker", share: true, chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "as lease_snapshots_per_session_max",
     because: "only that request needs to fail"}
  lease_snapshot_yield_ms:
    {default: 10000, unit: "ms", scope: "retained snapshot", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "can be evicted for a new listing at the snapshot limit",
     because: "the oldest is the least useful, and its loss is reported or counted"}
  lease_snapshot_session_bytes_max:
    {default: 33554432, unit: "pinned bytes (L-66)", scope: "session", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "the session's oldest snapshot is evicted",
     because: "the oldest is the least useful, and its loss is reported or counted"}
  lease_snapshot_total_bytes_max:
    {default: 134217728, unit: "pinned bytes (L-66)", scope: "broker", share: true, chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "the oldest snapshot that pins any bytes is evicted",
     because: "the oldest is the least useful, and its loss is reported or counted"}
  lease_snapshot_change_overhead:
    {default: 512, unit: "bytes", scope: "accounting", chosen_by: local, reaction: none,
     beyond: "—",
     because: "a tuning or accounting value; nothing is rejected"}
  lease_snapshot_idle_ms:
    {default: 300000, unit: "ms", scope: "retained snapshot", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "ended, LC-08",
     because: "the oldest is the least useful, and its loss is reported or counted"}
  lease_snapshot_age_ms:
    {default: 600000, unit: "ms", scope: "retained snapshot", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "ended, LC-08",
     because: "the oldest is the least useful, and its loss is reported or counted"}
  lease_cursor_memory_max:
    {default: 1024, unit: "ended snapshots", scope: "broker", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "oldest forgotten, LC-03",
     no_share: {because: "a forgotten cursor fails like a remembered one, with a less specific reason"},
     because: "the oldest is the least useful, and its loss is reported or counted"}
  obs_view_items_max:
    {default: 100000, unit: "items", scope: "observer", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "failed, obs.view_too_large",
     because: "the caller is local and can get an error at once"}
  obs_change_buffer:
    {default: 256, unit: "events", scope: "consumer", chosen_by: local, operator_may_change: true, reaction: evict,
     beyond: "one reset (OB-56)",
     because: "a lagging reader wants the newest events and a count of those it missed"}
  obs_reconcile_min_ms:
    {default: 5000, unit: "ms", scope: "observer", chosen_by: local, operator_may_change: true, reaction: clamp,
     beyond: "clamp",
     because: "too short an interval overloads the broker, and too long a one hides lost changes"}
  obs_reconcile_max_ms:
    {default: 60000, unit: "ms", scope: "observer", chosen_by: local, operator_may_change: true, reaction: clamp,
     beyond: "clamp",
     because: "too short an interval overloads the broker, and too long a one hides lost changes"}
  notice_body_max:
    {default: 65519, minus: [route], unit: "bytes", scope: "500", chosen_by: peer, reaction: refuse,
     beyond: "rejected (N-04)",
     because: "only that request needs to fail"}
  notice_fanout_targets_max:
    {default: 64, unit: "targets", scope: "slice of a publish", chosen_by: local, operator_may_change: true, reaction: defer,
     beyond: "continue in the next batch",
     because: "other commands must be able to run in between"}
  notice_jobs_max:
    {default: 4096, unit: "queued publishes, their bytes count for domain_mailbox_bytes_max", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "rejected (N-04)",
     because: "only that request needs to fail"}
  notice_turn_slices_max:
    {default: 128, unit: "slices", scope: "critical section of a tenant", chosen_by: local, operator_may_change: true, reaction: defer,
     beyond: "continue after other commands have run",
     because: "outbound writers need CPU time"}
  notice_publisher_slices_max:
    {default: 32, unit: "slices", scope: "one PUBLISH", chosen_by: local, operator_may_change: true, reaction: defer,
     beyond: "the remaining batches run in the background",
     because: "the publisher's next request may be a lease renewal"}
  notice_jobs_per_session_max:
    {default: 2048, unit: "queued publishes", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "rejected (N-04)",
     because: "one publisher must not use all of its tenant's jobs"}
  notice_lost_retry_ms:
    {default: 1000, unit: "ms", scope: "registration with a loss that is not reported", chosen_by: local, reaction: none,
     beyond: "—",
     because: "a tuning or accounting value; nothing is rejected"}
  notice_family_bytes_max:
    {default: 2147483648, unit: "bytes of registrations: 3 × text + (segments + 2) × pattern_segment_overhead each", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [NOTICE_BUSY],
     beyond: "3006",
     because: "only that request needs to fail"}
  pattern_segment_overhead:
    {default: 256, unit: "bytes", scope: "segment of a registration", chosen_by: local, reaction: none,
     beyond: "—",
     because: "a tuning or accounting value; nothing is rejected"}
  storage_flush_ms:
    {default: 100, unit: "ms", scope: "broker", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "ST-03",
     because: "The window of acknowledged but unsynced changes that a crash can lose."}
  storage_reserve_bytes:
    {default: 1073741824, unit: "bytes free, at most a tenth of the file system", scope: "broker", share: true, chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "writes that add data are rejected; below half of it, writes wait for compaction (ST-06)",
     because: "Compaction needs free space before it can reclaim any."}
  storage_memory_bytes_max:
    {default: 1073741824, unit: "bytes", scope: "broker with storage in memory", share: true, chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "as a file system of that size (ST-06)",
     because: "Without a disk nothing else limits the data."}
  storage_pending_bytes_max:
    {default: 268435456, unit: "bytes accepted and not written", scope: "broker", share: true, chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "changes are not accepted",
     because: "A slow disk must not fill the memory. Unless it is set, fitzd lowers it on a machine with little memory (Q-25)."}
  storage_waiting_max:
    {default: 65536, unit: "requests that wait for the store", scope: "tenant and domain", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "the broker is overloaded and did not execute the request",
     because: "Such requests stay in memory until their deadline, even if their session closes."}
  storage_cache_bytes:
    {default: 67108864, unit: "bytes", scope: "broker", chosen_by: local, operator_may_change: true, reaction: evict,
     beyond: "blocks are read from the disk again",
     because: "In addition to the OS page cache."}
  kv_cache_bytes:
    {default: 67108864, unit: "bytes of pairs that were read", scope: "broker", chosen_by: local, operator_may_change: true, reaction: evict,
     beyond: "values are read from the store again",
     because: "A storage engine lookup costs almost as much as the rest of a GET."}
  storage_memtable_bytes:
    {default: 33554432, unit: "bytes", scope: "broker", chosen_by: local, operator_may_change: true, reaction: none, least: 65536,
     beyond: "written to table files; if the previous memtable is still being written, writes wait",
     because: "It also limits each of the two log files, which startup replays."}
  storage_open_files_max:
    {default: 256, unit: "file descriptors", scope: "broker with a data directory", chosen_by: local, reaction: evict,
     beyond: "files are reopened; reserved in addition to descriptors_reserved",
     because: "Clients must not use up the file descriptors that writes need."}
  storage_slice_max:
    {default: 1024, unit: "deadlines, messages, definitions or records", scope: "critical section of a durable domain", chosen_by: peer, reaction: defer,
     beyond: "continue in the next batch",
     because: "The tenant's commands wait for at most one batch."}
  storage_fanout_jobs_max:
    {default: 4096, unit: "unfinished events", scope: "tenant and domain", chosen_by: peer, reaction: pause,
     beyond: "commands wait",
     because: "Notifications are not dropped, so the writes that cause them are slowed down."}
  queue_body_max:
    {default: 65495, minus: [route], unit: "bytes", scope: "200", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "only that request needs to fail"}
  queue_delay_secs_max:
    {default: 31536000, unit: "s", scope: "200", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "only that request needs to fail"}
  queue_reservation_secs_max:
    {default: 604800, unit: "s", scope: "202, 203", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "only that request needs to fail"}
  queue_batch_max:
    {default: 1024, unit: "messages", scope: "202", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "only that request needs to fail"}
  queue_wait_secs_max:
    {default: 30, unit: "s", scope: "202", chosen_by: peer, reaction: clamp,
     beyond: "treated as 30",
     because: "returning less than requested is valid"}
  queue_waiters_per_queue_max:
    {default: 10000, unit: "parked requests", scope: "queue", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005",
     because: "only that request needs to fail"}
  queue_parked_per_session_max:
    {default: 1024, unit: "parked requests", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005",
     because: "only that request needs to fail"}
  queue_wildcard_queues_max:
    {default: 100000, unit: "matching queues", scope: "202", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "only that request needs to fail"}
  queue_depth_max:
    {default: 1000000, unit: "messages", scope: "queue", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005",
     because: "Unless it is set, fitzd raises it on a machine with more memory (Q-25)."}
  queue_bytes_max:
    {default: 2147483648, unit: "bytes incl. overhead", scope: "queue", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005",
     because: "Unless it is set, fitzd raises it on a machine with more memory and disk (Q-25)."}
  queue_message_overhead:
    {default: 256, unit: "bytes", scope: "accounting", chosen_by: local, reaction: none,
     beyond: "—",
     because: "a tuning or accounting value; nothing is rejected"}
  queue_reservations_per_session_max:
    {default: 65536, unit: "reservations", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005",
     because: "only that request needs to fail"}
  queues_per_family_max:
    {default: 100000, unit: "queues", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005",
     because: "only that request needs to fail"}
  queue_loss_window_ms:
    {default: 0, least: 0, unit: "ms", scope: "broker", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "—",
     because: "Producers cannot request an fsync, and queues are durable."}
  queue_attempts_max:
    {default: 0, unit: "failed attempts, 0 for no limit", scope: "message", chosen_by: peer, operator_may_change: true, reaction: evict, least: 0,
     beyond: "dead letter (Q-18)",
     because: "Only an operator knows when to stop retrying."}
  queue_unconfirmed_max:
    {default: 3, unit: "unconfirmed retries", scope: "message", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "dead letter (Q-47)",
     because: "A job that always finishes just after its timeout must not repeat forever."}
  queue_undecodable_ms:
    {default: 3600000, unit: "ms", scope: "job without a limit of attempts that its workers cannot decode", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "dead letter (Q-90)",
     because: "A rolling deploy brings a worker that can decode it, but a malformed job must not hold its group forever."}
  queue_diverged_first_ms:
    {default: 5000, unit: "ms", scope: "first delay of a job whose flow has diverged", chosen_by: local, reaction: none,
     beyond: "each further divergence doubles it (Q-227)",
     because: "During a rolling deploy, the next worker may have the right code."}
  queue_diverged_longest_ms:
    {default: 300000, unit: "ms", scope: "delay of a job whose flow has diverged", chosen_by: local, reaction: none,
     beyond: "the job is delivered again (Q-227)",
     because: "A rollback or a corrected deploy continues the job without an operator."}
  queue_patience_step_ms:
    {default: 8000, unit: "ms", scope: "least extra patience of a run after divergences", chosen_by: local, reaction: none,
     beyond: "ever rarer runs get twice as much (Q-227)",
     because: "A right flow must complete on a worker that has become slow."}
  queue_lenient_losses:
    {default: 0, least: 0, unit: "0 for off, 1 for on", scope: "loss on a message's last attempt", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "—",
     because: "With 1, such a loss may use no attempt if the worker held other messages, so a job can run more often than max_attempts."}
  queue_backoff_first_ms:
    {default: 1000, unit: "ms", scope: "backoff after a message's first attempt", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "—",
     because: "It doubles with each attempt, and jitter takes off up to half."}
  queue_backoff_max_ms:
    {default: 300000, unit: "ms", scope: "backoff of a message", chosen_by: local, operator_may_change: true, reaction: clamp,
     beyond: "the backoff stops growing",
     because: "Jobs resume within this time after an outage."}
  queue_suspect_losses:
    {default: 2, unit: "lost reservations", scope: "message", chosen_by: local, reaction: none,
     beyond: "the message is a suspect: it backs off, and a session holds only one",
     because: "A single loss is usually the network's fault."}
  queue_suspect_delay_ms:
    {default: 1000, unit: "ms", scope: "suspect that comes up for a session that holds another", chosen_by: local, reaction: none,
     beyond: "—",
     because: "a tuning or accounting value; nothing is rejected"}
  queue_interest_bytes_max:
    {default: 65536, unit: "bytes of remembered selectors of RESERVE and TAKE, incl. overhead", scope: "session", chosen_by: peer, reaction: evict,
     beyond: "the least recently used one is forgotten",
     because: "The broker must know a queue's busy consumers to report jobs that none of them can take."}
  queue_dead_logged_max:
    {default: 20, unit: "log lines about dead letters per second", scope: "tenant", chosen_by: peer, reaction: drop,
     beyond: "one line counts the rest",
     because: "A backlog that expires must not flood the log."}
  queue_headers_max:
    {default: 32, unit: "headers", scope: "message", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "only that request needs to fail"}
  queue_header_name_bytes_max:
    {default: 128, unit: "bytes", scope: "header name", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "only that request needs to fail"}
  queue_headers_bytes_max:
    {default: 8192, unit: "bytes, as encoded", scope: "headers of a message", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "Headers travel with every delivery."}
  queue_reason_bytes_max:
    {default: 1024, unit: "bytes", scope: "reason of a retry or a dead letter", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006; the SDKs shorten a longer reason",
     because: "A reason is stored and logged."}
  queue_trace_bytes_max:
    {default: 8192, unit: "bytes", scope: "stack trace of a failure", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006; the SDKs and the HTTP API cut the middle of a longer trace",
     because: "All failures of a job fit one reply."}
  queue_failures_max:
    {default: 5, unit: "stored failures", scope: "job", chosen_by: peer, reaction: evict,
     beyond: "the second oldest is replaced",
     because: "The first failure often explains the later ones."}
  queue_failure_bytes_max:
    {default: 67108864, least: 0, unit: "bytes of stored failures, 0 for none", scope: "tenant, and at most an eighth of its quota or share of the disk", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "the oldest jobs of the queues with the most lose their failures, which are counted and logged, and keep their last errors (Q-202)",
     because: "An outage that fails every job must fill no quota and no disk."}
  queue_retry_delay_ms_max:
    {default: 31536000000, unit: "ms", scope: "213", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "only that request needs to fail"}
  queue_key_bytes_max:
    {default: 128, unit: "bytes", scope: "idempotency key", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "only that request needs to fail"}
  queue_key_ms:
    {default: 120000, unit: "ms", scope: "idempotency key, from its last message", chosen_by: local, operator_may_change: true, reaction: evict,
     beyond: "the key is forgotten",
     because: "It covers a restart and the retries of a producer."}
  queue_keys_max:
    {default: 1100000, unit: "idempotency keys", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005 for a new key",
     because: "A key that is forgotten early would let a duplicate in."}
  queue_key_lifetime_secs_max:
    {default: 2592000, unit: "s", scope: "lifetime that a send names for its idempotency key", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006; the limit can only be lowered",
     because: "A key occupies memory for its whole lifetime."}
  queue_long_keys_max:
    {default: 1100000, unit: "idempotency keys with a lifetime", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005 for a new key with a lifetime",
     because: "Keys that live for days must not use up queue_keys_max."}
  queue_priority_max:
    {default: 100, unit: "levels", scope: "priority of a job, above or below 0", chosen_by: peer, reaction: refuse,
     beyond: "the request's error for a bad value",
     because: "Stored priorities have this number added, so it is a part of the data format."}
  queue_group_bytes_max:
    {default: 4096, unit: "bytes", scope: "group of a job", chosen_by: peer, reaction: refuse,
     beyond: "the request's error for a bad value",
     because: "A route can name a group."}
  queue_unique_bytes_max:
    {default: 128, unit: "bytes", scope: "unique key of a job", chosen_by: peer, reaction: refuse,
     beyond: "the request's error for a bad value",
     because: "only that request needs to fail"}
  queue_result_bytes_max:
    {default: 16384, unit: "bytes", scope: "value or result within a message", chosen_by: peer, reaction: refuse,
     beyond: "the request's error for a bad value; the SDKs and the HTTP API store a larger one as a file",
     because: "A record fits one reply."}
  queue_value_bytes_max:
    {default: 16777216, unit: "bytes", scope: "value of a step, signal or result of a job", chosen_by: peer, reaction: refuse,
     codes: [ATTACHMENT_BAD_REQUEST, ATTACHMENT_TOO_LARGE],
     beyond: "10005 for the upload. An SDK makes the job a dead letter, and rejects a signal",
     because: "A worker holds it in memory, and fetches it again whenever its flow resumes."}
  queue_progress_bytes_max:
    {default: 256, unit: "bytes", scope: "progress of a reservation", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "Progress is in memory."}
  queue_history_keep_ms:
    {default: 86400000, unit: "ms", scope: "record in a queue with keep_history, if neither its job nor the policy has keep_finished", chosen_by: local, reaction: evict,
     beyond: "the record is deleted with its history (Q-205)",
     because: "keep_history alone must keep something, and typed queues keep their results as long."}
  queue_result_keep_ms:
    {default: 86400000, unit: "ms", scope: "record of a job with a result, if neither the job nor its queue has a time for it", chosen_by: local, reaction: evict,
     beyond: "the record is deleted (Q-222)",
     because: "A program that collects results later must find them, and keep_finished sets any other time."}
  queue_keep_ms_max:
    {default: 31536000000, unit: "ms", scope: "keep_finished, keep_dead and the expires_after of a schedule", chosen_by: peer, reaction: refuse,
     beyond: "the request's error for a bad value",
     because: "only that request needs to fail"}
  queue_stall_ms:
    {default: 300000, unit: "ms", scope: "wait of a ready or blocked job, or run of a job without progress", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "INFO, the overview and the metrics name the cause of a wait (Q-85), and the running job is reported (Q-225)",
     because: "Only an operator knows how long a backlog is normal."}
  queue_overtaken_ms:
    {default: 0, least: 0, unit: "ms, 0 for queue_stall_ms", scope: "how far a unique key falls behind its group", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "a replacement lets the key's waiting job run first (Q-68)",
     because: "A key that changes faster than its group drains would never run."}
  queue_wait_causes_max:
    {default: 32, unit: "causes", scope: "record of a job", chosen_by: local, reaction: none,
     beyond: "never reached, because each cause is named once",
     because: "It leaves room for the causes of later releases."}
  queue_waits_bytes_max:
    {default: 2048, unit: "bytes", scope: "causes in the record of a job", chosen_by: local, reaction: none,
     beyond: "never reached, because each cause is named once",
     because: "It leaves room for the causes of later releases."}
  queue_wait_cause_bytes_max:
    {default: 32, unit: "bytes", scope: "name of a cause in the record of a job", chosen_by: local, reaction: none,
     beyond: "never reached, because the broker chooses the names",
     because: "It leaves room for the causes of later releases."}
  queue_records_max:
    {default: 1000000, unit: "records of finished jobs", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "the oldest records that are kept only for a result go first; then the queue with the most loses those that finished first, which are counted and logged",
     because: "A job must complete whatever its history costs, and a start counts the records."}
  queue_endings_max:
    {default: 8192, unit: "endings of jobs in memory", scope: "tenant", chosen_by: peer, reaction: evict,
     beyond: "the oldest is forgotten, so a WAIT for that job needs its record; as many jobs that were cancelled after a delivery count apart",
     because: "A wait that comes a moment late needs no record, and a job costs no allocation."}
  queue_endings_bytes_max:
    {default: 1048576, unit: "bytes", scope: "results, groups and unique keys of a tenant's endings", chosen_by: peer, reaction: evict,
     beyond: "the oldest are overwritten, and a WAIT for such a result without a record gets queue.result_dropped",
     because: "Results are in memory for a moment only."}
  queue_rate_max:
    {default: 1000000, unit: "deliveries", scope: "rate and burst of a queue", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "only that request needs to fail"}
  queue_rate_period_ms_max:
    {default: 86400000, unit: "ms", scope: "period of a queue's or group's rate", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "The quotas of other services rarely span more than a day."}
  queue_rate_unstored_ms:
    {default: 10000, unit: "ms", scope: "time in which a rate's bucket fills", chosen_by: local, reaction: none,
     beyond: "the bucket is stored before each delivery",
     because: "A bucket that is not stored is empty after a restart, which must not stop a queue for longer."}
  queue_pause_ms_max:
    {default: 31536000000, unit: "ms", scope: "232", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "only that request needs to fail"}
  queue_worker_pause_ms_max:
    {default: 86400000, unit: "ms", scope: "pause that a handler asks for", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "A handler can wait for a daily quota, but only an operator can stop a queue for longer."}
  queue_steps_max:
    {default: 1024, unit: "steps", scope: "job", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "A job's steps are in memory until it ends, and its handler reads them again after each suspension."}
  queue_flow_wait_ms_max:
    {default: 3155760000000, unit: "ms", scope: "a flow's wait", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "It is a hundred years, which a timer can still count."}
  queue_stay_ms:
    {default: 1000, unit: "ms", scope: "a flow's wait", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "the run leaves its worker, and a later one replays its steps (Q-251)",
     because: "A replay matters only if the wait is short."}
  queue_restart_memory_max:
    {default: 128, unit: "keys, and as many waits", scope: "job", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "a restart forgets the oldest keys of signals and names of ended waits, but none of the last generation (Q-247)",
     because: "Each takes about 25 bytes of the index, and a restart writes them again."}
  queue_stay_steps_min:
    {default: 16, unit: "steps", scope: "job", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "a run that has replayed this many steps may stay in its worker through short waits (Q-251)",
     because: "A shorter replay is cheap, and shows early whether a handler can be replayed."}
  queue_step_name_bytes_max:
    {default: 128, unit: "bytes", scope: "name of a step", chosen_by: peer, reaction: refuse,
     beyond: "the request's error for a bad value",
     because: "only that request needs to fail"}
  queue_any_steps_max:
    {default: 256, unit: "names", scope: "wait for one of several steps", chosen_by: peer, reaction: refuse,
     beyond: "the request's error for a bad value",
     because: "The names are in memory until one of those steps is done."}
  queue_any_bytes_max:
    {default: 36000, unit: "bytes", scope: "names of a wait for one of several steps", chosen_by: peer, reaction: refuse,
     beyond: "the request's error for a bad value",
     because: "It has room for queue_any_steps_max names of the greatest length."}
  queue_error_type_bytes_max:
    {default: 128, unit: "bytes", scope: "type of a step's failure", chosen_by: peer, reaction: refuse,
     beyond: "the request's error for a bad value; the SDKs shorten a longer name",
     because: "only that request needs to fail"}
  queue_flow_depth_max:
    {default: 16, unit: "ancestors", scope: "job", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "It stops a handler that sends itself as its own child without end."}
  queue_paused_groups_max:
    {default: 100000, unit: "paused groups", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005; from half of it on, a handler's job is delayed instead",
     because: "A pause is stored and in memory, even while its group has no job."}
  queue_rated_groups_max:
    {default: 1000000, unit: "groups with a delivery in their rate's period", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005 for a send to another group with a rate, until the rate of one has recovered",
     because: "A group's deliveries are remembered even while it has no job."}
  queue_pending_endings_max:
    {default: 1000000, unit: "stored endings that are not yet in their stream", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "the job ends, and its ending is counted as a gap (Q-123)",
     because: "A job must end whatever becomes of its stream, and a start counts the pending endings."}
  queue_ending_wait_ms:
    {default: 300000, unit: "ms", scope: "wait of endings for a stream that an append session holds", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "the endings are counted as gaps (Q-123)",
     because: "A forgotten append session must not withhold endings unnoticed."}
  queue_job_wait_ms_max:
    {default: 86400000, unit: "ms", scope: "222", chosen_by: peer, reaction: refuse, codes: [QUEUE_BAD_REQUEST],
     beyond: "4006",
     because: "only that request needs to fail"}
  queue_job_waits_per_session_max:
    {default: 1024, unit: "parked WAIT requests", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005",
     because: "only that request needs to fail"}
  queue_resume_ms:
    {default: 30000, least: 1000, unit: "ms", scope: "stored reservation, from its last renewal", chosen_by: peer, operator_may_change: true, reaction: clamp,
     beyond: "KEEP grants this much; a session with the capability workers is limited only if the operator sets it",
     because: "The job of a killed worker waits this long."}
  queue_idle_secs:
    {default: 3600, unit: "s", scope: "empty queue", chosen_by: local, operator_may_change: true, reaction: evict,
     beyond: "forgotten (Q-23)",
     because: "Routes that were used once must not use up queues_per_family_max."}
  queue_woken_run_max:
    {default: 3, unit: "woken jobs that are delivered in a row", scope: "priority of a queue", chosen_by: peer, reaction: defer,
     beyond: "another ready job of that priority goes first",
     because: "Flows that poll must not starve the job that they wait for."}
  queue_index_bytes_max:
    {default: 1879048192, unit: "bytes incl. overhead", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005",
     because: "About seven million plain jobs, and over four million with keep_finished. Unless it is set, fitzd raises it to queue_index_total_bytes_max (Q-25)."}
  queue_index_total_bytes_max:
    {default: 0, unit: "bytes incl. overhead, 0 for no limit", scope: "broker", share: true, chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL], least: 0,
     beyond: "4005",
     because: "The indexes of all tenants must fit into memory. Unless it is set, fitzd derives it from the machine's (Q-25)."}
  queue_flow_excess_bytes_max:
    {default: 0, unit: "bytes of the spare, 0 for a quarter of the limit", scope: "flows at each limit in bytes", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [QUEUE_FULL], least: 0,
     beyond: "4005; the job waits for room, while a second spare lets flows end one at a time (Q-146)",
     because: "Only a flow that can store its next step can end and free its room."}
  queue_flow_spare_bytes_max:
    {default: 1073741824, unit: "bytes", scope: "default of queue_flow_excess_bytes_max", chosen_by: local, reaction: none,
     beyond: "—",
     because: "A quarter of a large quota or disk is far more than one flow needs."}
  queue_flow_grace_bytes:
    {default: 16777216, unit: "bytes beyond the spare", scope: "flow that continues while others wait for room", chosen_by: peer, reaction: refuse, codes: [QUEUE_FULL],
     beyond: "4005; the job waits for room (Q-146)",
     because: "A wide flow must end at a small limit too, but one that sends children without end must not fill the memory."}
  queue_flow_grace_file_bytes:
    {default: 1073741824, unit: "bytes of large values beyond the spare", scope: "flow that continues while others wait for room", chosen_by: peer, reaction: refuse, codes: [QUEUE_FULL, ATTACHMENT_FULL],
     beyond: "4005; the job waits for room (Q-146). Uploads that no row names yet get 10006 this far beyond a limit, and are repeated (Q-215)",
     because: "A flow with large values must end at a small quota too."}
  queue_overhead:
    {default: 4096, unit: "bytes", scope: "accounting", chosen_by: local, reaction: none,
     beyond: "—",
     because: "The index cost of an empty queue, plus four times its route length."}
  queue_cache_bodies_max:
    {default: 1024, unit: "bodies that were read ahead, or have just come to a short queue", scope: "broker", chosen_by: local, reaction: none,
     beyond: "they are read again",
     because: "Sixteen backlogs can be read at a time."}
  queue_cache_body_max:
    {default: 4096, unit: "bytes", scope: "body that counts for queue_cache_bodies_max", chosen_by: local, reaction: none,
     beyond: "the body is not prefetched",
     because: "A larger body fills a whole block of a table file."}
  queue_parked_retry_ms:
    {default: 50, unit: "ms", scope: "session whose parked requests were skipped", chosen_by: local, reaction: none,
     beyond: "—",
     because: "a tuning or accounting value; nothing is rejected"}
  writer_wait_ms_max:
    {default: 300000, unit: "ms", scope: "113, 114, 610, 613, 800", chosen_by: peer, reaction: clamp,
     beyond: "treated as 300,000",
     because: "returning less than requested is valid"}
  writers_waiting_per_session_max:
    {default: 2048, unit: "parked writes of one domain", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_BUSY, STREAM_BUSY],
     beyond: "1014 or 2014",
     because: "only that request needs to fail"}
  writers_waiting_bytes_max:
    {default: 134217728, unit: "bytes of the parked writes of one domain, each counted with 256 more", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_BUSY, STREAM_BUSY],
     beyond: "1014 or 2014",
     because: "only that request needs to fail"}
  attachment_block_bytes:
    {default: 61440, unit: "bytes", scope: "block", chosen_by: peer, reaction: refuse, codes: [ATTACHMENT_BAD_REQUEST],
     beyond: "10001",
     because: "A block fits one record and is a whole number of disk pages."}
  attachment_list_max:
    {default: 2048, unit: "payloads", scope: "message", chosen_by: peer, reaction: refuse,
     beyond: "the request is malformed",
     because: "Each item has at most a large body and an attachment."}
  attachment_list_bytes:
    {default: 96, unit: "bytes", scope: "item with an attachment", chosen_by: local, reaction: none,
     beyond: "the item's inline body must be this much shorter than its limit",
     because: "The reply that returns the body must also name the attachment."}
  attachment_bytes_max:
    {default: 68719476736, unit: "bytes", scope: "file", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [ATTACHMENT_TOO_LARGE],
     beyond: "10005",
     because: "One upload must not take the whole disk."}
  attachment_body_bytes_max:
    {default: 1073741824, unit: "bytes", scope: "large body", chosen_by: peer, reaction: refuse, codes: [ATTACHMENT_BAD_REQUEST],
     beyond: "10001",
     because: "A receiver holds a body in memory."}
  attachment_family_bytes_max:
    {default: 274877906944, unit: "bytes of files", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [ATTACHMENT_FULL],
     beyond: "10006",
     because: "One tenant must not take the whole disk."}
  attachments_per_family_max:
    {default: 100000, unit: "pipes, uploads, and files that are not packed", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [ATTACHMENT_FULL],
     beyond: "10006",
     because: "The broker keeps an entry in memory for each."}
  attachments_released_max:
    {default: 1000000, unit: "files that are not packed, have lost their last owner and wait for the sweep", scope: "tenant", chosen_by: local, reaction: none,
     beyond: "the others count for attachments_per_family_max",
     because: "The broker keeps an entry in memory for each."}
  attachment_packed_bytes_min:
    {default: 16384, unit: "bytes", scope: "file", chosen_by: local, reaction: none,
     beyond: "a larger file is packed",
     because: "Packed files count only as bytes, so their size must limit their number. No SDK makes a smaller body or value a file."}
  attachment_packed_bytes_max:
    {default: 1048576, unit: "bytes", scope: "packed file", chosen_by: local, reaction: none,
     beyond: "it is a file of its own",
     because: "A packed file waits in memory for its last block, and a compaction may copy it."}
  attachment_pack_bytes:
    {default: 16777216, unit: "bytes", scope: "pack", chosen_by: local, reaction: none,
     beyond: "the next file begins a new pack",
     because: "A compaction needs space for most of one pack."}
  attachment_buffer_bytes_max:
    {default: 67108864, unit: "bytes of unfinished files that may be packed", scope: "broker", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "their blocks wait on the disk, which is slower",
     because: "An upload can stall. Unless it is set, fitzd lowers it on a machine with little memory (Q-25)."}
  attachment_window_max:
    {default: 64, unit: "unanswered blocks", scope: "transfer", chosen_by: peer, reaction: refuse, codes: [ATTACHMENT_BAD_REQUEST],
     beyond: "10001",
     because: "The broker holds the blocks of a pipe until they are read."}
  attachment_pipe_bytes_max:
    {default: 268435456, unit: "bytes, of which each pipe reserves a window", scope: "broker", chosen_by: peer, share: true, operator_may_change: true, reaction: refuse, codes: [ATTACHMENT_BUSY],
     beyond: "10002",
     because: "Pipes are held in memory."}
  attachment_pipe_floor_bytes:
    {default: 7864320, unit: "bytes of pipes that a tenant gets even when attachment_pipe_bytes_max is reached", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [ATTACHMENT_BUSY],
     beyond: "10002, unless attachment_pipe_bytes_max has room",
     because: "A call needs two windows, for its request and its answer, and the share of one tenant among many is smaller."}
  attachment_open_max:
    {default: 256, unit: "open files", scope: "broker", chosen_by: local, operator_may_change: true, reaction: evict,
     beyond: "the least recently used file is closed",
     because: "Connections need the file descriptors too."}
  attachment_loan_bytes_max:
    {default: 67108864, least: 65791, unit: "bytes of the bodies, plus 256 each", scope: "broker", chosen_by: peer, share: true, operator_may_change: true, reaction: refuse, codes: [STREAM_BUSY],
     beyond: "bodies that have been read are dropped; if there are none, FETCH and LAST get 2014 until one is read or idle",
     because: "A stream record that fits no reply with its type is held in memory until its reader has fetched the body."}
  attachment_idle_ms:
    {default: 60000, unit: "ms without a block", scope: "pipe, or file that no message names", chosen_by: local, operator_may_change: true, reaction: evict,
     beyond: "it is removed",
     because: "Nothing else would free what a client has abandoned."}
  ticket_bytes_max:
    {default: 256, unit: "bytes", scope: "ticket", chosen_by: local, reaction: none,
     beyond: "—",
     because: "The broker makes tickets, and a client must be able to present one in CONNECT."}
  ticket_sessions_max:
    {default: 4, unit: "sessions", scope: "ticket of a session that is not on QUIC", chosen_by: peer, reaction: evict,
     beyond: "the oldest is closed with `ticket reused`",
     because: "A client needs one, but the broker may not have noticed yet that earlier ones are lost."}
  sdk_attachments_max:
    {default: 16, unit: "transfers of one kind", scope: "SDK client", chosen_by: local, operator_may_change: true, reaction: defer,
     beyond: "wait for a transfer to end; request.overload if none has moved for a request timeout",
     because: "Each transfer holds a window of blocks."}
  sdk_body_max:
    {default: 16777216, unit: "bytes", scope: "body or value, SDK", chosen_by: peer, operator_may_change: true, reaction: refuse,
     beyond: "config.invalid when sending, 10005 when receiving",
     because: "A body is held in memory; anything larger is an attachment."}
  sdk_body_held_bytes_max:
    {default: 67108864, unit: "bytes of large bodies that were fetched ahead", scope: "SDK consumer, reader or worker", chosen_by: peer, reaction: defer,
     beyond: "the next body is fetched when the program has taken one",
     because: "One reply can name a thousand bodies."}
  sdk_transfer_idle_ms:
    {default: 30000, unit: "ms without a transfer", scope: "SDK client", chosen_by: local, reaction: close,
     beyond: "the session for transfers is closed",
     because: "It counts for connections_max."}
  sdk_outbox_messages_max:
    {default: 1024, unit: "messages that are not stored", scope: "outbox", chosen_by: local, operator_may_change: true, reaction: defer,
     beyond: "the outbox blocks, fails or drops, as configured",
     because: "An outage must not exhaust the memory of a producer."}
  sdk_outbox_bytes_max:
    {default: 8388608, unit: "bytes of those messages", scope: "outbox", chosen_by: local, operator_may_change: true, reaction: defer,
     beyond: "as sdk_outbox_messages_max; an empty outbox takes one message of any size",
     because: "An outage must not exhaust the memory of a producer."}
  batch_upload_bytes_max:
    {default: 5242880, unit: "bytes, as encoded", scope: "upload of 210 or 800", chosen_by: peer, reaction: refuse, codes: [ATTACHMENT_BAD_REQUEST],
     beyond: "10001; config.invalid in an SDK",
     because: "It holds 4 MiB of bodies, keys and headers with their encoding, and becomes one write."}
  batch_uploads_max:
    {default: 4, unit: "uploads of one domain that are being decoded", scope: "tenant", chosen_by: peer, reaction: pause,
     beyond: "the session is not read until one of them is submitted",
     because: "A request of a few bytes makes the broker read batch_upload_bytes_max into memory."}
  commit_parts_max:
    {default: 256, unit: "parts", scope: "800", chosen_by: peer, reaction: refuse, codes: [COMMIT_BAD_REQUEST],
     beyond: "8001",
     because: "A commit holds the locks of several domains."}
  kv_ttl_ms_max:
    {default: 315360000000, unit: "ms", scope: "113", chosen_by: peer, reaction: refuse, codes: [KV_INVALID_ROUTE],
     beyond: "1007",
     because: "only that request needs to fail"}
  kv_wait_ms_max:
    {default: 30000, unit: "ms", scope: "115, 118", chosen_by: peer, reaction: clamp,
     beyond: "treated as 30,000",
     because: "The client asks again."}
  kv_cursor_bytes_max:
    {default: 64, unit: "bytes", scope: "115", chosen_by: peer, reaction: refuse, codes: [KV_INVALID_ROUTE],
     beyond: "1007",
     because: "The broker never issues a longer cursor."}
  kv_changes_page_max:
    {default: 4096, unit: "keys", scope: "115 reply", chosen_by: local, reaction: end_page,
     beyond: "the reply is one of several pages if the request allows that, and otherwise a reset",
     because: "A part of the changes could show half of a transaction."}
  kv_hold_ms_max:
    {default: 3600000, unit: "ms", scope: "118", chosen_by: peer, reaction: refuse, codes: [KV_INVALID_ROUTE],
     beyond: "1007",
     because: "Every restart counts the duration afresh, so a dead holder must not keep its key for long."}
  kv_held_bytes_max:
    {default: 67108864, unit: "bytes of the routes and keys of held keys, each counted with 256 more", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_BUSY],
     beyond: "1014 for a HOLD, until keys are released or expire",
     because: "Held keys are kept in memory."}
  kv_parked_per_session_max:
    {default: 1024, unit: "parked CHANGES and HOLD requests", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_BUSY],
     beyond: "1014",
     because: "only that request needs to fail"}
  kv_parked_bytes_max:
    {default: 67108864, unit: "bytes of parked CHANGES and HOLD requests, each counted with 256 more; separately, of large GET_MANY replies that wait for a write", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_BUSY],
     beyond: "1014",
     because: "only that request needs to fail"}
  kv_watched_bytes_max:
    {default: 67108864, unit: "bytes of the routes and prefixes that are watched, each counted with 512 more", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_BUSY],
     beyond: "1014 for the CHANGES of another prefix, until one is idle for kv_watch_idle_ms",
     because: "Dropping another prefix would make its watchers scan again and again."}
  kv_changes_bytes_max:
    {default: 67108864, unit: "bytes of the remembered changes of watched prefixes, each counted with 256 more", scope: "tenant", chosen_by: local, operator_may_change: true, reaction: evict,
     beyond: "the oldest change is forgotten, and a watcher that has not seen it gets a reset",
     because: "A watcher can scan its prefix instead."}
  kv_watch_idle_ms:
    {default: 120000, unit: "ms without a CHANGES", scope: "watched prefix", chosen_by: local, operator_may_change: true, reaction: evict,
     beyond: "its changes are forgotten, and its cursors get a reset",
     because: "A watcher that has left does not say so."}
  kv_key_bytes_max:
    {default: 16384, unit: "bytes", scope: "key fields", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_INVALID_ROUTE],
     beyond: "1007",
     because: "only that request needs to fail"}
  kv_value_bytes_max:
    {default: 65515, minus: [route, key], unit: "bytes", scope: "104, 105, 113", chosen_by: peer, reaction: refuse, codes: [KV_INVALID_ROUTE],
     beyond: "1007",
     because: "only that request needs to fail"}
  kv_scan_page_max:
    {default: 1024, unit: "entries", scope: "108 reply", chosen_by: local, reaction: end_page,
     beyond: "has_more 1",
     because: "the rest follows on the next page"}
  kv_tx_per_session_max:
    {default: 256, unit: "open transactions", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_BUSY],
     beyond: "1014",
     because: "only that request needs to fail"}
  kv_tx_per_family_max:
    {default: 65536, unit: "open transactions", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_BUSY],
     beyond: "1014",
     because: "only that request needs to fail"}
  kv_tx_mutations_max:
    {default: 65536, unit: "operations", scope: "transaction", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_TRANSACTION_ABORTED],
     beyond: "1010, rolled back",
     because: "only that request needs to fail"}
  kv_tx_bytes_max:
    {default: 16777216, unit: "bytes incl. overhead", scope: "transaction", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_TRANSACTION_ABORTED],
     beyond: "1010, rolled back",
     because: "only that request needs to fail"}
  kv_mutation_overhead:
    {default: 64, unit: "bytes", scope: "accounting", chosen_by: local, reaction: none,
     beyond: "—",
     because: "a tuning or accounting value; nothing is rejected"}
  kv_tx_idle_ms:
    {default: 300000, unit: "ms", scope: "transaction", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_TRANSACTION_NOT_FOUND],
     beyond: "rolled back, later 1001",
     because: "only that request needs to fail"}
  kv_tx_total_bytes_max:
    {default: 1073741824, unit: "bytes incl. overhead and routes", scope: "broker", share: true, chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_BUSY],
     beyond: "1014",
     because: "The per-transaction limits alone would allow a terabyte."}
  kv_tx_age_ms:
    {default: 300000, unit: "ms", scope: "read-only transaction", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [KV_TRANSACTION_NOT_FOUND],
     beyond: "ended, later 1001",
     because: "It keeps old data from being freed."}
  rpc_worker_credit_max:
    {default: 1024, unit: "calls", scope: "registration", chosen_by: peer, reaction: refuse, codes: [RPC_INVALID_SUBSCRIPTION_PATTERN],
     beyond: "6012",
     because: "only that request needs to fail"}
  rpc_pending_max:
    {default: 4096, unit: "calls", scope: "broker", share: true, chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [RPC_BACKPRESSURE],
     beyond: "6003",
     because: "only that request needs to fail"}
  rpc_pending_per_route_max:
    {default: 1000, unit: "calls", scope: "route", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [RPC_BACKPRESSURE],
     beyond: "6003",
     because: "only that request needs to fail"}
  rpc_pending_per_session_max:
    {default: 1024, unit: "calls", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [RPC_BACKPRESSURE],
     beyond: "6003",
     because: "only that request needs to fail"}
  rpc_running_max:
    {default: 65536, unit: "calls", scope: "broker", share: true, chosen_by: peer, operator_may_change: true, reaction: defer,
     beyond: "new calls wait, P-17",
     because: "a queued call has its own limits and deadline"}
  rpc_family_bytes_max:
    {default: 268435456, unit: "bytes of registrations, as notice_family_bytes_max", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [RPC_BACKPRESSURE],
     beyond: "300: 6003",
     because: "only that request needs to fail"}
  rpc_match_steps_max:
    {default: 65536, unit: "steps in the index, as match_steps_max", scope: "call", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [RPC_BACKPRESSURE],
     beyond: "6003",
     because: "other calls must be able to run"}
  rpc_deadlines_per_turn_max:
    {default: 256, unit: "calls", scope: "critical section of a tenant", chosen_by: peer, reaction: defer,
     beyond: "continue in the next batch",
     because: "other commands must be able to run in between"}
  rpc_retry_ms:
    {default: 10, unit: "ms", scope: "worker without room, tenant without a place", chosen_by: local, reaction: none,
     beyond: "retried (P-06)",
     because: "a tuning or accounting value; nothing is rejected"}
  rpc_worker_wait_ms:
    {default: 3000, unit: "ms after a cluster's failover or a follower's drain", scope: "call without a worker", chosen_by: local, operator_may_change: true, reaction: defer,
     beyond: "the call fails because its route has no worker",
     because: "Workers reconnect a moment later than some of their callers."}
  rpc_request_body_max:
    {default: 65505, minus: [route], unit: "bytes", scope: "302", chosen_by: peer, reaction: refuse, codes: [RPC_BACKEND_ERROR],
     beyond: "6010",
     because: "only that request needs to fail"}
  rpc_headers_max:
    {default: 32, unit: "headers", scope: "call", chosen_by: peer, reaction: refuse, codes: [RPC_BACKEND_ERROR],
     beyond: "the call is rejected",
     because: "A job has the same limit, so its headers can be passed on."}
  rpc_headers_bytes_max:
    {default: 8192, unit: "bytes, as encoded", scope: "headers of a call", chosen_by: peer, reaction: refuse, codes: [RPC_BACKEND_ERROR],
     beyond: "the call is rejected",
     because: "A job has the same limit, so its headers can be passed on."}
  rpc_response_body_max:
    {default: 65506, unit: "bytes", scope: "303", chosen_by: peer, reaction: refuse, codes: [RPC_BACKEND_ERROR],
     beyond: "fits no record; SDKs end the call with 6010",
     because: "only that request needs to fail"}
  rpc_deadline_ms:
    {default: 86400000, unit: "ms", scope: "call with a timeout of its own", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [RPC_TIMEOUT],
     beyond: "6001",
     because: "A caller knows how long its call may take. Unless it is set, this limit follows an rpc_timeout_ms that is set."}
  rpc_timeout_ms:
    {default: 30000, unit: "ms", scope: "pause in a call without a timeout of its own", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [RPC_TIMEOUT],
     beyond: "6001",
     because: "only that request needs to fail"}
  rpc_budget_ms_max:
    {default: 86400000, unit: "ms", scope: "302 ext", chosen_by: peer, reaction: refuse, codes: [RPC_BACKEND_ERROR],
     beyond: "6010",
     because: "only that request needs to fail"}
  rpc_cancel_grace_ms:
    {default: 5000, unit: "ms", scope: "cancelled call", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "close the worker session, unless it has asked for slow_handlers",
     because: "a handler that ignores cancellation would keep its credit forever"}
  stream_record_bytes_max:
    {default: 65403, unit: "bytes, route + body + metadata + headers", scope: "601", chosen_by: peer, reaction: refuse, codes: [STREAM_RECORD_TOO_LARGE],
     beyond: "2013",
     because: "only that request needs to fail"}
  stream_opaque_data_max:
    {default: 65530, unit: "bytes", scope: "data in 600, 602 replies", chosen_by: peer, reaction: refuse,
     beyond: "cannot be encoded",
     because: "only that request needs to fail"}
  stream_ingest_metadata_max:
    {default: 4096, unit: "bytes", scope: "600", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_INVALID_SELECTOR],
     beyond: "2010",
     because: "only that request needs to fail"}
  stream_discriminator_bytes_max:
    {default: 512, unit: "bytes", scope: "601, filter strings", chosen_by: peer, reaction: refuse, codes: [STREAM_INVALID_SELECTOR, STREAM_FILTER_INVALID_PAYLOAD],
     beyond: "601: 2010; filter: 2007",
     because: "only that request needs to fail"}
  stream_filter_bytes_max:
    {default: 16384, unit: "bytes", scope: "604", chosen_by: peer, reaction: refuse, codes: [STREAM_FILTER_INVALID_PAYLOAD],
     beyond: "2007",
     because: "only that request needs to fail"}
  stream_filter_clauses_max:
    {default: 64, unit: "clauses", scope: "604", chosen_by: peer, reaction: refuse, codes: [STREAM_FILTER_INVALID_PAYLOAD],
     beyond: "2007",
     because: "only that request needs to fail"}
  stream_filter_values_max:
    {default: 256, unit: "values", scope: "clause", chosen_by: peer, reaction: refuse, codes: [STREAM_FILTER_INVALID_PAYLOAD],
     beyond: "2007",
     because: "only that request needs to fail"}
  stream_read_items_max:
    {default: 1000, unit: "items", scope: "page", chosen_by: peer, reaction: clamp,
     beyond: "treated as 1,000",
     because: "returning less than requested is valid"}
  stream_read_examined_max:
    {default: 10000, unit: "offsets", scope: "page", chosen_by: peer, operator_may_change: true, reaction: end_page,
     beyond: "page ends, has_more 1",
     because: "the rest follows on the next page"}
  stream_read_slice_ms:
    {default: 5, unit: "ms", scope: "page", chosen_by: local, operator_may_change: true, reaction: end_page,
     beyond: "page ends, has_more 1",
     because: "the rest follows on the next page"}
  stream_append_records_max:
    {default: 1024, unit: "records", scope: "610", chosen_by: peer, reaction: refuse, codes: [STREAM_RECORD_TOO_LARGE],
     beyond: "2013",
     because: "only that request needs to fail"}
  stream_headers_max:
    {default: 24, unit: "headers", scope: "record", chosen_by: peer, reaction: refuse, codes: [STREAM_RECORD_TOO_LARGE],
     beyond: "2013",
     because: "They must fit a job beside the consumer's own headers."}
  stream_headers_bytes_max:
    {default: 3072, unit: "bytes, as encoded", scope: "headers of a record", chosen_by: peer, reaction: refuse, codes: [STREAM_RECORD_TOO_LARGE],
     beyond: "2013",
     because: "They must fit a job beside the consumer's own headers."}
  stream_consumer_window_max:
    {default: 1000000, unit: "unfinished jobs", scope: "consumer", chosen_by: peer, reaction: refuse, codes: [STREAM_INVALID_SELECTOR],
     beyond: "2010",
     because: "The records wait in the stream, where they take no memory."}
  stream_consumer_window_bytes_max:
    {default: 67108864, unit: "bytes of unfinished jobs incl. overhead", scope: "consumer", chosen_by: peer, operator_may_change: true, reaction: defer,
     beyond: "it stops reading until jobs finish",
     because: "A job is a second copy of its record."}
  stream_consumer_queue_bytes_max:
    {default: 92, unit: "bytes", scope: "route of a consumer's queue", chosen_by: peer, reaction: refuse, codes: [STREAM_INVALID_SETTING],
     beyond: "2019",
     because: "The route counts for queue_body_max, and the body of every record must fit."}
  stream_consumers_per_family_max:
    {default: 10000, unit: "consumers", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_INVALID_SETTING],
     beyond: "2019",
     because: "only that request needs to fail"}
  stream_consumer_family_bytes_max:
    {default: 33554432, unit: "bytes of definitions incl. overhead", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_INVALID_SETTING],
     beyond: "2019",
     because: "only that request needs to fail"}
  stream_consumer_jobs_bytes_max:
    {default: 1048576, unit: "bytes of jobs", scope: "one write of a consumer; a tenant has about four in flight", chosen_by: local, reaction: none,
     beyond: "continue with the next write",
     because: "Consumers must leave storage_pending_bytes_max to requests."}
  stream_consumer_stream_jobs_max:
    {default: 100, least: 4, unit: "unfinished jobs of one stream", scope: "consumer with the order stream", chosen_by: peer, operator_may_change: true, reaction: defer,
     beyond: "it passes the stream's records, and catches up later",
     because: "One failing stream must not fill the window."}
  stream_consumer_passed_streams_max:
    {default: 1024, least: 0, unit: "passed streams", scope: "consumer", chosen_by: peer, operator_may_change: true, reaction: defer,
     beyond: "further streams fill the window, at which it stops reading",
     because: "Each takes a row and memory."}
  stream_consumer_small_window_max:
    {default: 16, least: 0, unit: "unfinished jobs that wait behind no other, and new dead letters", scope: "consumer whose quota or queue is full", chosen_by: peer, operator_may_change: true, reaction: defer,
     beyond: "it stops reading until jobs finish",
     because: "Workers must be able to work off stored records, but jobs beyond a limit must stay few."}
  stream_consumer_wait_secs_max:
    {default: 300, unit: "s", scope: "621", chosen_by: peer, reaction: clamp,
     beyond: "treated as 300",
     because: "the client asks again"}
  stream_consumer_receipt_bytes_max:
    {default: 64, unit: "bytes", scope: "621", chosen_by: peer, reaction: refuse, codes: [STREAM_INVALID_SELECTOR],
     beyond: "2010",
     because: "The broker issues no longer receipt."}
  stream_consumer_watches_per_session_max:
    {default: 10000, unit: "parked WATCH_CONSUMER requests", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_BUSY],
     beyond: "2014",
     because: "only that request needs to fail"}
  stream_retention_age_secs_max:
    {default: 3153600000, unit: "s", scope: "620", chosen_by: peer, reaction: refuse, codes: [STREAM_INVALID_SELECTOR],
     beyond: "2010",
     because: "A hundred years fit every clock."}
  stream_retention_family_bytes_max:
    {default: 67108864, unit: "bytes: its route plus 128 for each stream with a retention setting", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_BUSY],
     beyond: "2014 for a stream without a setting; setting both limits of another to zero, or deleting it, makes room",
     because: "Every setting is kept in memory, also while its stream has no records."}
  stream_fetch_wait_ms_max:
    {default: 30000, unit: "ms", scope: "611", chosen_by: peer, reaction: clamp,
     beyond: "treated as 30,000",
     because: "returning less than requested is valid"}
  stream_followers_per_session_max:
    {default: 1024, unit: "parked FETCH requests", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_BUSY],
     beyond: "2014",
     because: "only that request needs to fail"}
  stream_followers_bytes_max:
    {default: 134217728, unit: "bytes of parked FETCH requests, each counted with 256 more", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_BUSY],
     beyond: "2014",
     because: "only that request needs to fail"}
  stream_sessions_per_session_max:
    {default: 64, unit: "append sessions", scope: "session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_BUSY],
     beyond: "2014",
     because: "only that request needs to fail"}
  stream_sessions_per_family_max:
    {default: 65536, unit: "append sessions", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_BUSY],
     beyond: "2014",
     because: "only that request needs to fail"}
  stream_session_idle_ms:
    {default: 300000, unit: "ms", scope: "append session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_SESSION_NOT_FOUND],
     beyond: "rolled back, later 2003",
     because: "only that request needs to fail"}
  stream_batch_events_max:
    {default: 1024, unit: "records", scope: "append session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_RECORD_TOO_LARGE],
     beyond: "2013",
     because: "only that request needs to fail"}
  stream_batch_bytes_max:
    {default: 4194304, unit: "bytes", scope: "append session", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_RECORD_TOO_LARGE],
     beyond: "2013",
     because: "only that request needs to fail"}
  stream_notify_bytes_max:
    {default: 1024, unit: "bytes", scope: "609 json", chosen_by: local, reaction: refuse,
     beyond: "never larger; received: protocol.violation",
     because: "the payload has a fixed set of fields"}
  stream_notify_merge_ms:
    {default: 25, unit: "ms", scope: "resource", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "—",
     because: "a tuning or accounting value; nothing is rejected"}
  streams_per_family_max:
    {default: 1000000, unit: "resources", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_BUSY],
     beyond: "2014",
     because: "only that request needs to fail"}
  stream_family_bytes_max:
    {default: 268435456, unit: "bytes of the routes of its resources", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_BUSY],
     beyond: "2014",
     because: "The route of every resource is kept in memory, and streams_per_family_max alone would allow 4 GB."}
  stream_batch_total_bytes_max:
    {default: 1073741824, unit: "bytes incl. overhead and routes", scope: "broker", share: true, chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [STREAM_BUSY],
     beyond: "2014",
     because: "The per-session limits alone would allow 256 GiB."}
  stream_retention_bytes_per_sec:
    {default: 67108864, unit: "bytes removed in a second, incl. overhead", scope: "tenant", chosen_by: local, operator_may_change: true, reaction: defer,
     beyond: "retention falls behind",
     because: "It shares the disk with commits."}
  schedule_cron_bytes_max:
    {default: 256, unit: "bytes", scope: "700, 706, 708", chosen_by: peer, reaction: refuse, codes: [SCHEDULE_INVALID_CRON],
     beyond: "7002",
     because: "only that request needs to fail"}
  schedule_entry_bytes_max:
    {default: 61000, unit: "bytes, route + cron + payload + queue + group + unique", scope: "700, 706, 708", chosen_by: peer, reaction: refuse, codes: [SCHEDULE_PARSE_ERROR],
     beyond: "7004",
     because: "only that request needs to fail"}
  schedule_batch_max:
    {default: 256, unit: "entries", scope: "706", chosen_by: peer, reaction: refuse, codes: [SCHEDULE_PARSE_ERROR],
     beyond: "7004",
     because: "only that request needs to fail"}
  schedule_list_page_max:
    {default: 1000, unit: "entries", scope: "702, 707, 709", chosen_by: peer, reaction: clamp,
     beyond: "treated as 1,000",
     because: "returning less than requested is valid"}
  schedule_cursor_bytes_max:
    {default: 4224, unit: "bytes", scope: "707", chosen_by: peer, reaction: refuse, codes: [SCHEDULE_PARSE_ERROR],
     beyond: "7004",
     because: "only that request needs to fail"}
  schedules_per_family_max:
    {default: 100000, unit: "definitions", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [SCHEDULE_LIMIT],
     beyond: "7003",
     because: "only that request needs to fail"}
  schedule_intervals_per_family_max:
    {default: 1000, unit: "definitions", scope: "tenant, with an interval that is no whole number of minutes", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [SCHEDULE_LIMIT],
     beyond: "7003",
     because: "The broker examines each of them every second."}
  schedule_family_bytes_max:
    {default: 268435456, unit: "bytes incl. overhead", scope: "tenant", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [SCHEDULE_LIMIT],
     beyond: "7003",
     because: "Definitions are kept in memory."}
  schedule_overhead:
    {default: 512, unit: "bytes", scope: "accounting", chosen_by: local, reaction: none,
     beyond: "—",
     because: "A definition's memory cost in addition to its route, cron expression and payload."}
  schedule_list_default:
    {default: 100, unit: "entries", scope: "702, 707", chosen_by: local, reaction: none,
     beyond: "—",
     because: "The page size for a request without a limit."}
  schedule_burst_bytes_max:
    {default: 262144, unit: "bytes of definitions", scope: "occurrences that are delivered at once", chosen_by: local, reaction: none,
     beyond: "continue with the next burst (H-08)",
     because: "A sixteenth of the NOTIFY budget of a session, as storage_slice_max is of its frames."}
  schedule_spread_ms:
    {default: 750, unit: "ms", scope: "bursts of one minute", chosen_by: local, reaction: none,
     beyond: "—",
     because: "The rest of the second in H-08 is for syncing the claim and sending the last burst."}
  schedule_claim_ahead_secs:
    {default: 3600, unit: "s", scope: "step of the clock, and stored times ahead of it", chosen_by: local, reaction: none,
     beyond: "the step is logged, and times in the future are ignored (H-07, H-12, S-29)",
     because: "A clock that was far ahead must not silence schedules or stop retention."}
  clock_step_pause_secs:
    {default: 60, unit: "s", scope: "after a step beyond schedule_claim_ahead_secs", chosen_by: local, reaction: none,
     beyond: "schedules with a queue and stream retention follow the new time",
     because: "A clock that is wrong for a moment must not make jobs or delete records."}
  schedule_catch_up_max:
    {default: 1000, unit: "jobs", scope: "definition with the policy all, after downtime", chosen_by: local, operator_may_change: true, reaction: drop,
     beyond: "older occurrences count as missed (H-17)",
     because: "A long downtime must not flood a queue."}
  schedule_jobs_bytes_max:
    {default: 1048576, unit: "bytes of definitions", scope: "jobs that are written at once", chosen_by: local, reaction: none,
     beyond: "continue with the next write",
     because: "Schedules must leave storage_pending_bytes_max to requests."}
  cluster_nodes_max:
    {default: 5, unit: "nodes", scope: "cluster", chosen_by: local, reaction: refuse,
     beyond: "configuration rejected",
     because: "The leader sends every write to every node."}
  cluster_entry_bytes:
    {default: 1048576, unit: "bytes of write batches", scope: "log entry", chosen_by: local, reaction: defer,
     beyond: "the group commit is split into several entries; a larger batch is an entry of its own",
     because: "Small entries keep replication flowing."}
  cluster_batch_bytes_max:
    {default: 1073741824, unit: "bytes", scope: "one write batch in the log", chosen_by: peer, reaction: close,
     beyond: "the link to the sending node is closed",
     because: "A node must not choose how much another buffers."}
  cluster_append_bytes_max:
    {default: 4194304, unit: "bytes of payloads, or one entry", scope: "append message between nodes", chosen_by: peer, reaction: defer,
     beyond: "further entries go in the next message",
     because: "Raft's flow control sees only the descriptors of entries."}
  cluster_message_bytes_max:
    {default: 65536, unit: "bytes", scope: "Raft message or hello between nodes", chosen_by: peer, reaction: close,
     beyond: "the link is closed",
     because: "A node must not choose how much another buffers."}
  cluster_unwritten_bytes_max:
    {default: 67108864, unit: "bytes of payloads received and not written", scope: "node", chosen_by: peer, reaction: pause,
     beyond: "stop reading from the leader",
     because: "A slow disk must not fill the node's memory."}
  cluster_queue_messages_max:
    {default: 1024, unit: "queued messages", scope: "link to one node", chosen_by: peer, reaction: drop,
     beyond: "further messages are dropped",
     because: "Raft repeats lost messages, and a slow node must not block the others."}
  cluster_log_bytes_max:
    {default: 1073741824, unit: "bytes of applied entries, at most half of storage_reserve_bytes", scope: "node", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "the oldest entries are deleted, and a node that needs them gets a snapshot",
     because: "A node that is down must not fill the disks of the others."}
  cluster_log_entries_max:
    {default: 1000000, least: 1, unit: "applied entries", scope: "node", chosen_by: peer, operator_may_change: true, reaction: evict,
     beyond: "the oldest entries are deleted, and a node that needs them gets a snapshot",
     because: "A node that is down must not fill the memory of the others."}
  cluster_snapshots_max:
    {default: 1, unit: "snapshots being sent", scope: "node", chosen_by: peer, reaction: defer,
     beyond: "transfers take turns; one that waits for its receiver does not count",
     because: "A snapshot reads all data while the leader serves clients."}
  cluster_handshakes_max:
    {default: 256, unit: "connections before their hello", scope: "cluster listener", chosen_by: peer, reaction: evict,
     beyond: "the oldest of them is reset",
     because: "Silent connections must not keep the other nodes out."}
  cluster_peers_max:
    {default: 16, unit: "node names known at once", scope: "node", chosen_by: peer, reaction: close,
     beyond: "the link of a further name is closed",
     because: "Other nodes must not choose how much a node remembers."}
  cluster_election_ms:
    {default: 1300, least: 500, unit: "ms without a leader's heartbeat", scope: "node", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "the voters start an election, one after the other; failed elections are retried with exponential backoff",
     because: "A stall of under a second must not cause a failover, and writes must resume within 3 s of losing the leader."}
  cluster_confirm_ms:
    {default: 100, unit: "ms", scope: "leader", chosen_by: local, reaction: none,
     beyond: "the leader asks a majority to confirm it again",
     because: "Several rounds fit into one leader lease."}
  cluster_leader_lease_ms:
    {default: 500, unit: "ms from the start of a confirmed round", scope: "leader", chosen_by: local, reaction: pause,
     beyond: "output to clients waits",
     because: "A leader that was replaced must not answer."}
  cluster_takeover_ms:
    {default: 510, unit: "ms from the election", scope: "leader", chosen_by: local, reaction: none,
     beyond: "the new leader serves clients",
     because: "The previous leader's lease must have expired, with clock rates that differ by 2 %."}
  cluster_disk_write_ms:
    {default: 2000, unit: "ms", scope: "write to the leader's disk", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "the leader steps down",
     because: "A leader with a hung disk still sends heartbeats."}
  cluster_link_silence_ms:
    {default: 2000, unit: "ms", scope: "link between nodes", chosen_by: peer, reaction: close,
     beyond: "the link is closed and dialled again",
     because: "TCP takes minutes to notice a partition."}
  cluster_hold_ms:
    {default: 5000, unit: "ms", scope: "client connection to a node without a leader", chosen_by: local, reaction: close,
     beyond: "the connection is reset; a request to the HTTP API gets a 503",
     because: "It outlasts an election, and then lets the client try another node."}
  cluster_drain_calls_ms:
    {default: 10000, unit: "ms before GOAWAY", scope: "node that drains while calls run", chosen_by: peer, operator_may_change: true, reaction: close,
     beyond: "the node sends GOAWAY, and drain_grace_ms begins",
     because: "A call that is cut off has an unknown outcome, so its caller cannot repeat it."}
  cluster_clock_skew_ms:
    {default: 1000, least: 1, unit: "ms between a node's wall clock and the majority's", scope: "node", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "the difference is reported, and the node does not lead while another can",
     because: "The leader's wall clock decides when data expires and schedules run."}
  cluster_token_block:
    {default: 65536, unit: "fencing tokens", scope: "reservation in the log", chosen_by: local, reaction: none,
     beyond: "the next block is reserved",
     because: "Fencing tokens must grow over failovers without a write for each grant."}
  principals_max:
    {default: 10000, unit: "rows", scope: "principals file", chosen_by: local, reaction: refuse,
     beyond: "the file is rejected",
     because: "The table is kept in memory."}
  principals_file_bytes_max:
    {default: 4194304, unit: "bytes", scope: "principals file", chosen_by: local, reaction: refuse,
     beyond: "the file is rejected",
     because: "A wrong path must not fill the broker's memory."}
  vault_response_bytes_max:
    {default: 1048576, least: 1024, unit: "bytes", scope: "response of the secret store", chosen_by: local, operator_may_change: true, reaction: refuse,
     beyond: "the response is rejected, and the previous content stays in service",
     because: "A wrong address or path must not fill the broker's memory."}
  vault_issuers_max:
    {default: 64, unit: "issuers", scope: "PKI mount of the secret store", chosen_by: local, reaction: refuse,
     beyond: "the list is rejected, and the previous trust anchors stay in service",
     because: "Each costs a request in every round."}
  vault_request_ms:
    {default: 10000, least: 100, unit: "ms", scope: "request to the secret store", chosen_by: local, operator_may_change: true, reaction: refuse,
     beyond: "the request is cancelled and retried with exponential backoff",
     because: "A store that hangs must not stop the renewals."}
  vault_refresh_ms:
    {default: 60000, least: 1000, unit: "ms", scope: "source in the secret store", chosen_by: local, operator_may_change: true, reaction: none,
     beyond: "the secret or trust anchor is read again",
     because: "The store does not announce changes."}
  queue_metrics_series_max:
    {default: 1000, least: 0, unit: "series of selected queues", scope: "scrape of the metrics", chosen_by: peer, operator_may_change: true, reaction: drop,
     beyond: "further queues count only in the totals",
     because: "Clients choose the routes, and every series costs the monitoring system memory."}
  stream_consumer_metrics_series_max:
    {default: 1000, least: 0, unit: "consumers with a series of their own", scope: "scrape of the metrics", chosen_by: peer, operator_may_change: true, reaction: drop,
     beyond: "each tenant exports an equal share, the largest lags first",
     because: "Clients choose the routes, and every series costs the monitoring system memory."}
  admin_page_items_max:
    {default: 1000, unit: "items", scope: "page of an admin listing", chosen_by: peer, reaction: clamp,
     beyond: "treated as 1,000",
     because: "returning less than requested is valid"}
  admin_body_bytes_max:
    {default: 4194304, unit: "bytes", scope: "body of an admin request, except an import", chosen_by: peer, reaction: refuse,
     beyond: "400 with body.invalid, and nothing changes",
     because: "The IDs are read into memory. It holds about 200,000 of the longest."}
  admin_history_samples_max:
    {default: 300, unit: "samples", scope: "history of the admin interface", chosen_by: local, reaction: evict,
     beyond: "the oldest is dropped",
     because: "Longer histories belong in a monitoring system."}
