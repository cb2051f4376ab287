# yaml-language-server: $schema=schema/errors.schema.json
# The registry of every code, docs/protocol/errors.md sections 3 and 4. The text of a code in an SDK is its name, made mechanically:
# the domain, a dot, the rest in lower case (LEASE_HELD is lease.held).
ranges:                             # the numbers that each domain takes its codes from
  kv: {from: 1000, to: 1999}
  stream: {from: 2000, to: 2999}
  notice: {from: 3000, to: 3999}
  queue: {from: 4000, to: 4999}
  lease: {from: 5000, to: 5999}
  rpc: {from: 6000, to: 6999}
  schedule: {from: 7000, to: 7999}
  commit: {from: 8000, to: 8999}
  session: {from: 9000, to: 9999}   # the extension range, which the public registry does not use
  attachment: {from: 10000, to: 10999}

errors:
  KV_TRANSACTION_NOT_FOUND: {code: 1001, domain: kv, retry: never, outcome: rejected, class: KvError, doc: "the transaction is unknown, finished, timed out or another session's"}
  KV_INVALID_MODE: {code: 1002, domain: kv, retry: never, outcome: rejected, class: KvError, doc: "mode or persistence byte not 0 or 1"}
  KV_KEY_NOT_FOUND: {code: 1003, domain: kv, retry: never, outcome: rejected, class: KvError, doc: "reserved; GET reports absence as success"}
  KV_ISOLATION_CONFLICT: {code: 1004, domain: kv, retry: backoff, outcome: rejected, class: KvError, http_status: 409, doc: "another read-write transaction holds the route"}
  KV_WRITE_IN_READONLY: {code: 1005, domain: kv, retry: never, outcome: rejected, class: KvError, doc: "write in a read-only transaction"}
  KV_KEY_EXISTS: {code: 1006, domain: kv, retry: never, outcome: rejected, class: KvError, http_status: 409, doc: "INSERT on a present key; the transaction stays usable"}
  KV_INVALID_ROUTE: {code: 1007, domain: kv, retry: never, outcome: rejected, class: KvError, doc: "invalid route or range, another transaction's route, malformed request or size limit"}
  KV_REALM_MISMATCH: {code: 1008, domain: kv, retry: never, outcome: rejected, class: KvError, doc: "reserved; this broker never sends it"}
  KV_BACKEND_ERROR: {code: 1009, domain: kv, retry: never, outcome: unknown, class: KvError, doc: "storage failure; the request may have been applied"}
  KV_TRANSACTION_ABORTED: {code: 1010, domain: kv, retry: never, outcome: rejected, class: KvError, doc: "transaction budget exceeded, rolled back"}
  KV_UNAUTHORIZED: {code: 1011, domain: kv, retry: never, outcome: rejected, class: Unauthorized, doc: "permission denied"}
  KV_INVALID_SUBSCRIPTION_PATTERN: {code: 1012, domain: kv, retry: never, outcome: rejected, class: SelectorInvalid, doc: "the pattern is invalid"}
  KV_SUBSCRIPTION_LIMIT: {code: 1013, domain: kv, retry: never, outcome: rejected, class: SubscriptionLimit, doc: "too many subscriptions in this session"}
  KV_BUSY: {code: 1014, domain: kv, retry: backoff, outcome: rejected, class: BrokerUnavailable, http_status: 429, doc: "not accepted, mailbox or transaction table full"}
  KV_VERSION_CONFLICT: {code: 1015, domain: kv, retry: never, outcome: rejected, class: KvVersionConflict, http_status: 409, doc: "the key does not have the expected version"}
  KV_NOT_AN_INTEGER: {code: 1016, domain: kv, retry: never, outcome: rejected, class: KvError, http_status: 409, doc: "the value is not a signed 64-bit decimal integer, or the sum would overflow"}
  KV_HOLD_LOST: {code: 1017, domain: kv, retry: never, outcome: rejected, class: KvError, http_status: 409, doc: "the held key has expired, or another client has written or removed it"}
  STREAM_CONCURRENCY_CONFLICT: {code: 2001, domain: stream, retry: never, outcome: rejected, class: StreamError, http_status: 409, doc: "expected offset is not the next offset"}
  STREAM_SESSION_ALREADY_ACTIVE: {code: 2002, domain: stream, retry: never, outcome: rejected, class: StreamError, http_status: 409, doc: "another append session holds the resource"}
  STREAM_SESSION_NOT_FOUND: {code: 2003, domain: stream, retry: never, outcome: rejected, class: StreamError, doc: "unknown, foreign or finished append session"}
  STREAM_INVALID_READ_BOUND: {code: 2004, domain: stream, retry: never, outcome: rejected, class: StreamError, doc: "invalid continuation or read bound"}
  STREAM_RESOURCE_NOT_FOUND: {code: 2005, domain: stream, retry: never, outcome: rejected, class: StreamError, doc: "reserved; this broker never sends it"}
  STREAM_FILTER_UNSUPPORTED_VERSION: {code: 2006, domain: stream, retry: never, outcome: rejected, class: StreamError, doc: "filter marker unknown"}
  STREAM_FILTER_INVALID_PAYLOAD: {code: 2007, domain: stream, retry: never, outcome: rejected, class: StreamError, doc: "filter malformed or over a limit"}
  STREAM_UNAUTHORIZED: {code: 2009, domain: stream, retry: never, outcome: rejected, class: Unauthorized, doc: "permission denied"}
  STREAM_INVALID_SELECTOR: {code: 2010, domain: stream, retry: never, outcome: rejected, class: SelectorInvalid, doc: "selector or concrete route invalid, malformed request"}
  STREAM_SUBSCRIPTION_LIMIT: {code: 2011, domain: stream, retry: never, outcome: rejected, class: SubscriptionLimit, doc: "too many subscriptions in this session"}
  STREAM_BACKEND_ERROR: {code: 2012, domain: stream, retry: never, outcome: unknown, class: StreamError, doc: "storage failure; the request may have been applied"}
  STREAM_RECORD_TOO_LARGE: {code: 2013, domain: stream, retry: never, outcome: rejected, class: StreamError, http_status: 413, doc: "a record is too large for a READ reply, or the uncommitted batch is over its limit"}
  STREAM_BUSY: {code: 2014, domain: stream, retry: backoff, outcome: rejected, class: BrokerUnavailable, http_status: 429, doc: "not accepted, mailbox or session table full"}
  STREAM_LOG_REPLACED: {code: 2015, domain: stream, retry: never, outcome: rejected, class: StreamError, http_status: 409, doc: "the data was restored or replaced, so the reader's position is not valid"}
  STREAM_RECORDS_REMOVED: {code: 2016, domain: stream, retry: never, outcome: rejected, class: StreamError, http_status: 410, doc: "records at the reader's position were removed before it read them"}
  STREAM_CONSUMER_NOT_FOUND: {code: 2017, domain: stream, retry: never, outcome: rejected, class: StreamError, http_status: 404, doc: "no consumer feeds the queue"}
  STREAM_CONSUMER_CONFLICT: {code: 2018, domain: stream, retry: never, outcome: rejected, class: StreamError, http_status: 409, doc: "the queue has a consumer with another selector, filter or order"}
  STREAM_INVALID_SETTING: {code: 2019, domain: stream, retry: never, outcome: rejected, class: StreamError, doc: "a consumer or a retention setting is invalid, exceeds the operator's rules, or its table is full"}
  NOTICE_INVALID_ROUTE: {code: 3001, domain: notice, retry: never, outcome: rejected, class: NoticeError, doc: "PUBLISH route or size invalid"}
  NOTICE_INVALID_PATTERN: {code: 3002, domain: notice, retry: never, outcome: rejected, class: SelectorInvalid, doc: "pattern invalid, malformed request"}
  NOTICE_SUBSCRIPTION_LIMIT: {code: 3003, domain: notice, retry: never, outcome: rejected, class: SubscriptionLimit, doc: "too many subscriptions in this session"}
  NOTICE_TRANSPORT_CLOSED: {code: 3004, domain: notice, retry: reconnect, outcome: rejected, class: NoticeError, doc: "reserved; this broker never sends it"}
  NOTICE_BACKEND_ERROR: {code: 3005, domain: notice, retry: never, outcome: unknown, class: NoticeError, doc: "the request may have been applied"}
  NOTICE_BUSY: {code: 3006, domain: notice, retry: backoff, outcome: rejected, class: BrokerUnavailable, doc: "the broker is overloaded and did not execute the request"}
  NOTICE_UNAUTHORIZED: {code: 3009, domain: notice, retry: never, outcome: rejected, class: Unauthorized, doc: "permission denied"}
  QUEUE_INVALID_TOKEN: {code: 4001, domain: queue, retry: never, outcome: rejected, class: QueueError, http_status: 409, doc: "reservation token wrong"}
  QUEUE_INFLIGHT_EXPIRED: {code: 4002, domain: queue, retry: never, outcome: rejected, class: QueueError, http_status: 409, doc: "reservation expired"}
  QUEUE_MESSAGE_NOT_FOUND: {code: 4003, domain: queue, retry: never, outcome: rejected, class: QueueError, http_status: 404, doc: "unknown message or reserved by another session"}
  QUEUE_NOT_FOUND: {code: 4004, domain: queue, retry: never, outcome: rejected, class: QueueError, http_status: 404, doc: "no such queue"}
  QUEUE_FULL: {code: 4005, domain: queue, retry: backoff, outcome: rejected, class: BrokerUnavailable, http_status: 429, doc: "queue depth, waiter or mailbox limit reached"}
  QUEUE_BAD_REQUEST: {code: 4006, domain: queue, retry: never, outcome: rejected, class: QueueError, doc: "malformed, bad route, value out of range"}
  QUEUE_BACKEND_ERROR: {code: 4007, domain: queue, retry: never, outcome: unknown, class: QueueError, doc: "storage failure; the request may have been applied"}
  QUEUE_UNAUTHORIZED: {code: 4009, domain: queue, retry: never, outcome: rejected, class: Unauthorized, doc: "permission denied"}
  QUEUE_INVALID_SUBSCRIPTION_PATTERN: {code: 4010, domain: queue, retry: never, outcome: rejected, class: SelectorInvalid, doc: "the subscription pattern is invalid"}
  QUEUE_SUBSCRIPTION_LIMIT: {code: 4011, domain: queue, retry: never, outcome: rejected, class: SubscriptionLimit, doc: "too many subscriptions in this session"}
  QUEUE_SEQUENCE_GAP: {code: 4012, domain: queue, retry: never, outcome: rejected, class: QueueError, http_status: 409, doc: "the sequence is not the key's next one, or the key has expired"}
  QUEUE_MESSAGE_NOT_WAITING: {code: 4013, domain: queue, retry: never, outcome: rejected, class: QueueError, http_status: 409, doc: "the message is reserved or a dead letter"}
  QUEUE_MESSAGE_NOT_DEAD: {code: 4014, domain: queue, retry: never, outcome: rejected, class: QueueError, http_status: 409, doc: "the job is not a dead letter"}
  QUEUE_RETRY_BLOCKED: {code: 4015, domain: queue, retry: never, outcome: rejected, class: QueueError, http_status: 409, doc: "the dead letter is superseded or replaced, an unfinished job has its unique key, or a job of its step is still dead or cancelled"}
  QUEUE_NO_HISTORY: {code: 4016, domain: queue, retry: never, outcome: rejected, class: QueueError, http_status: 409, doc: "the job has finished, and its record has no history"}
  QUEUE_MESSAGE_NOT_FINISHED: {code: 4017, domain: queue, retry: never, outcome: rejected, class: QueueError, http_status: 409, doc: "the job is neither completed nor cancelled"}
  QUEUE_RESULT_DROPPED: {code: 4018, domain: queue, retry: never, outcome: rejected, class: QueueError, http_status: 410, doc: "the job has finished, and its result is not kept"}
  QUEUE_WAIT_ENDED: {code: 4019, domain: queue, retry: never, outcome: rejected, class: QueueError, http_status: 409, doc: "the wait that a signal names has timed out, was cancelled or has another signal"}
  QUEUE_JOB_CANCELLED: {code: 4020, domain: queue, retry: never, outcome: rejected, class: QueueError, http_status: 409, doc: "the job has a graceful cancel, which ends this step or wait; clean up, and then complete the job"}
  LEASE_HELD: {code: 5001, domain: lease, retry: backoff, outcome: rejected, class: LeaseHeld, http_status: 409, doc: "another owner holds the lease, and no wait was requested"}
  LEASE_INVALID_FENCE: {code: 5002, domain: lease, retry: never, outcome: rejected, class: LeaseFenced, doc: "right owner, wrong fencing token"}
  LEASE_EXPIRED: {code: 5003, domain: lease, retry: never, outcome: rejected, class: LeaseExpired, doc: "RENEW after expiry"}
  LEASE_NOT_FOUND: {code: 5004, domain: lease, retry: never, outcome: rejected, class: LeaseNotFound, doc: "not held, or not held by this owner"}
  LEASE_INVALID_TOKEN: {code: 5005, domain: lease, retry: never, outcome: rejected, class: LeaseFenced, doc: "this broker never sends it; treat it as a wrong fencing token"}
  LEASE_TIMEOUT: {code: 5006, domain: lease, retry: backoff, outcome: rejected, class: LeaseTimeout, doc: "the wait timed out, or LIST found the inventory unavailable"}
  LEASE_QUEUE_FULL: {code: 5007, domain: lease, retry: backoff, outcome: rejected, class: LeaseQueueFull, doc: "waiter, lease, listing or mailbox limit reached"}
  LEASE_BAD_REQUEST: {code: 5008, domain: lease, retry: never, outcome: rejected, class: LeaseBadRequest, doc: "malformed request, invalid route or value out of range; for SUBSCRIBE, too many subscriptions"}
  LEASE_UNAUTHORIZED: {code: 5009, domain: lease, retry: never, outcome: rejected, class: Unauthorized, doc: "permission denied"}
  LEASE_INVALID_SUBSCRIPTION_ROUTE: {code: 5010, domain: lease, retry: never, outcome: rejected, class: SelectorInvalid, doc: "invalid selector or malformed request in SUBSCRIBE or UNSUBSCRIBE"}
  LEASE_INVALID_LIST_CURSOR: {code: 5011, domain: lease, retry: immediate, outcome: rejected, class: CursorInvalid, doc: "invalid cursor; the message gives the reason"}
  LEASE_INVALID_LIST_PATTERN: {code: 5012, domain: lease, retry: never, outcome: rejected, class: SelectorInvalid, doc: "selector of 410 invalid"}
  RPC_TIMEOUT: {code: 6001, domain: rpc, retry: backoff, outcome: unknown, class: RpcError, http_status: 504, doc: "the worker did not respond in time"}
  RPC_WORKER_NOT_FOUND: {code: 6002, domain: rpc, retry: backoff, outcome: unknown, class: RpcError, http_status: 502, doc: "worker left or was closed during the call"}
  RPC_BACKPRESSURE: {code: 6003, domain: rpc, retry: backoff, outcome: rejected, class: BrokerUnavailable, http_status: 429, doc: "limit on queued calls, matching or registrations reached, or mailbox full; also sent by saturated workers"}
  RPC_ROUTE_NOT_REGISTERED: {code: 6004, domain: rpc, retry: backoff, outcome: rejected, class: RpcError, http_status: 404, doc: "no worker matches"}
  RPC_CORRELATION_NOT_FOUND: {code: 6005, domain: rpc, retry: never, outcome: rejected, class: RpcError, doc: "reserved; this broker never sends it"}
  RPC_INVALID_SEQUENCE: {code: 6006, domain: rpc, retry: never, outcome: unknown, class: RpcError, http_status: 502, doc: "worker broke the frame sequence"}
  RPC_DUPLICATE_CORRELATION: {code: 6007, domain: rpc, retry: never, outcome: rejected, class: RpcError, doc: "uuid already live in the session"}
  RPC_WRONG_WORKER: {code: 6008, domain: rpc, retry: never, outcome: rejected, class: RpcError, doc: "reserved; this broker never sends it"}
  RPC_UNAUTHORIZED: {code: 6009, domain: rpc, retry: never, outcome: rejected, class: Unauthorized, doc: "permission denied"}
  RPC_BACKEND_ERROR: {code: 6010, domain: rpc, retry: never, outcome: unknown, class: RpcError, http_status: 502, doc: "malformed call, lost outcome, worker handler failure"}
  RPC_INVALID_ROUTE: {code: 6011, domain: rpc, retry: never, outcome: rejected, class: RpcError, doc: "call route invalid or with wildcard"}
  RPC_INVALID_SUBSCRIPTION_PATTERN: {code: 6012, domain: rpc, retry: never, outcome: rejected, class: SelectorInvalid, doc: "worker pattern, credit or extension invalid"}
  RPC_SUBSCRIPTION_LIMIT: {code: 6013, domain: rpc, retry: never, outcome: rejected, class: SubscriptionLimit, doc: "too many subscriptions in this session"}
  SCHEDULE_NOT_FOUND: {code: 7001, domain: schedule, retry: never, outcome: rejected, class: ScheduleError, doc: "reserved; this broker never sends it"}
  SCHEDULE_INVALID_CRON: {code: 7002, domain: schedule, retry: never, outcome: rejected, class: ScheduleError, doc: "the cron expression is invalid or never matches"}
  SCHEDULE_LIMIT: {code: 7003, domain: schedule, retry: never, outcome: rejected, class: ScheduleError, http_status: 409, doc: "too many schedules"}
  SCHEDULE_PARSE_ERROR: {code: 7004, domain: schedule, retry: never, outcome: rejected, class: ScheduleError, doc: "malformed request, invalid route or size limit"}
  SCHEDULE_INVALID_TARGET: {code: 7005, domain: schedule, retry: never, outcome: rejected, class: ScheduleError, doc: "the queue or its options are invalid, or CREATE would remove a schedule's queue"}
  SCHEDULE_INVALID_SUBSCRIPTION_PATTERN: {code: 7006, domain: schedule, retry: never, outcome: rejected, class: SelectorInvalid, doc: "the selector is invalid"}
  SCHEDULE_SUBSCRIPTION_LIMIT: {code: 7007, domain: schedule, retry: never, outcome: rejected, class: SubscriptionLimit, doc: "too many subscriptions in this session"}
  SCHEDULE_INVALID_DELIVERY_MODE: {code: 7008, domain: schedule, retry: never, outcome: rejected, class: ScheduleError, doc: "mode byte not 0 or 1"}
  SCHEDULE_UNAUTHORIZED: {code: 7009, domain: schedule, retry: never, outcome: rejected, class: Unauthorized, doc: "permission denied"}
  SCHEDULE_BACKEND_ERROR: {code: 7010, domain: schedule, retry: backoff, outcome: rejected, class: BrokerUnavailable, http_status: 429, doc: "the broker is overloaded and did not execute the request"}
  SCHEDULE_TIMEOUT: {code: 7011, domain: schedule, retry: never, outcome: unknown, class: ScheduleError, doc: "the request timed out and may have been applied"}
  COMMIT_BAD_REQUEST: {code: 8001, domain: commit, retry: never, outcome: rejected, class: CommitError, doc: "malformed request, no parts, or an invalid lease route"}
  COMMIT_BUSY: {code: 8002, domain: commit, retry: backoff, outcome: rejected, class: BrokerUnavailable, http_status: 429, doc: "the broker is overloaded or full and did not execute the request"}
  COMMIT_BACKEND_ERROR: {code: 8003, domain: commit, retry: never, outcome: unknown, class: CommitError, doc: "storage failure; the request may have been applied"}
  COMMIT_FENCED: {code: 8004, domain: commit, retry: never, outcome: rejected, class: LeaseFenced, http_status: 409, doc: "the lease is not held with that fencing token in that broker lifetime"}
  COMMIT_LEVEL_UNREACHABLE: {code: 8005, domain: commit, retry: never, outcome: rejected, class: LevelUnreachable, doc: "this broker cannot reach the level: stored needs a disk, and replicated a cluster"}
  COMMIT_UNAUTHORIZED: {code: 8009, domain: commit, retry: never, outcome: rejected, class: Unauthorized, doc: "no write permission on the lease"}
  REQUEST_CANCELLED: {code: 9001, domain: session, carried_by: "reply of a waiting request", retry: never, outcome: rejected, class: RequestCancelled, http_status: 503, doc: "cancelled by CANCEL"}
  STORAGE_CORRUPT: {code: 9002, domain: session, carried_by: "reply of a request that reads stored data", retry: never, outcome: rejected, class: StorageCorrupt, http_status: 500, doc: "the stored data that the request needs is corrupt"}
  REPLY_TOO_LARGE: {code: 9003, domain: session, carried_by: "reply of a user's own domain", retry: never, outcome: unknown, class: ServerError, http_status: 500, doc: "the handler's reply or push exceeds a size limit; the request may have been applied"}
  SUB_SLOW_CONSUMER: {code: 9101, domain: session, carried_by: "SUB_ENDED", retry: immediate, class: SubscriptionLost, doc: "the subscriber did not read its notifications fast enough"}
  SUB_BROKER_ERROR: {code: 9102, domain: session, carried_by: "SUB_ENDED", retry: backoff, class: SubscriptionLost, doc: "a domain failed or was stopped, and dropped the registration"}
  GOAWAY_SHUTDOWN: {code: 9201, domain: session, carried_by: "GOAWAY", retry: reconnect, class: ConnectionDraining, doc: "the broker is shutting down"}
  GOAWAY_DRAIN: {code: 9202, domain: session, carried_by: "GOAWAY", retry: reconnect, class: ConnectionDraining, doc: "the broker is draining for a replacement or rebalance"}
  TOKEN_NOT_ACCEPTED: {code: 9203, domain: session, carried_by: "GOAWAY", retry: reauth, outcome: rejected, class: AuthError, doc: "the JWT is invalid for a reason that has no code of its own"}
  TOKEN_EXPIRED: {code: 9204, domain: session, carried_by: "GOAWAY", retry: reauth, outcome: rejected, class: AuthError, doc: "the JWT has a valid signature but has expired"}
  TOKEN_NOT_YET_VALID: {code: 9205, domain: session, carried_by: "GOAWAY", retry: backoff, outcome: rejected, class: AuthError, doc: "the JWT has a valid signature but is not valid yet; it will be accepted later"}
  TOKEN_KEY_UNKNOWN: {code: 9206, domain: session, carried_by: "GOAWAY", retry: backoff, outcome: rejected, class: AuthError, doc: "the JWT's signing key is unknown and the key set is being refreshed; it may be accepted later"}
  TOKEN_FAMILY_UNKNOWN: {code: 9207, domain: session, carried_by: "GOAWAY", retry: reauth, outcome: rejected, class: AuthError, doc: "the JWT has a valid signature, but its identity maps to no tenant"}
  ATTACHMENT_BAD_REQUEST: {code: 10001, domain: attachment, carried_by: "reply of a request that names or reads a payload", retry: never, outcome: rejected, class: AttachmentError, doc: "malformed request, invalid route, a block out of order, or a payload that its message cannot have"}
  ATTACHMENT_BUSY: {code: 10002, domain: attachment, retry: backoff, outcome: rejected, class: BrokerUnavailable, doc: "the broker is overloaded, or too many transfers are open"}
  ATTACHMENT_NOT_FOUND: {code: 10003, domain: attachment, carried_by: "reply of a request that names or reads a payload", retry: never, outcome: rejected, class: AttachmentError, http_status: 404, doc: "the payload is unknown in this tenant, unfinished, removed, or was cut by a restart"}
  ATTACHMENT_CORRUPT: {code: 10004, domain: attachment, retry: never, outcome: rejected, class: AttachmentError, http_status: 500, doc: "a block does not match its checksum, or the stored file is corrupt or missing"}
  ATTACHMENT_TOO_LARGE: {code: 10005, domain: attachment, retry: never, outcome: rejected, class: AttachmentError, http_status: 413, doc: "the payload exceeds its size limit"}
  ATTACHMENT_FULL: {code: 10006, domain: attachment, retry: backoff, outcome: rejected, class: AttachmentError, http_status: 429, doc: "the disk, the tenant's quota or its limit on attachments is full"}
  ATTACHMENT_ABORTED: {code: 10007, domain: attachment, retry: never, outcome: rejected, class: AttachmentError, http_status: 410, doc: "the other end cancelled the pipe, disconnected or stayed idle"}
  ATTACHMENT_BACKEND_ERROR: {code: 10008, domain: attachment, retry: never, outcome: rejected, class: AttachmentError, http_status: 500, doc: "the broker could not store, read or replicate the file"}
  ATTACHMENT_UNAUTHORIZED: {code: 10009, domain: attachment, retry: never, outcome: rejected, class: Unauthorized, doc: "no write permission on the route"}
  ATTACHMENT_UNSUPPORTED: {code: 10010, domain: attachment, carried_by: "reply of a request that names or reads a payload", retry: never, outcome: rejected, class: AttachmentError, doc: "the body is larger than one record, and this client cannot fetch it"}

# Conditions that an SDK finds by itself; they never travel and have no number (errors.md section 4).
local:
  config.invalid: {retry: never, outcome: rejected, class: ConfigError, doc: "invalid URL, option, route or selector; nothing was sent"}
  conn.lost: {retry: reconnect, outcome: unknown, class: ConnectionLost, doc: "the connection was lost; the outcome is rejected if the request was not sent"}
  conn.refused: {retry: reconnect, outcome: rejected, class: ConnectionRefused, doc: "the connection could not be opened"}
  conn.unsupported: {retry: reconnect, outcome: rejected, class: ConnectionRefused, doc: "the broker lacks a capability that this SDK needs"}
  conn.goaway: {retry: reconnect, outcome: rejected, class: ConnectionDraining, doc: "the broker announced that it will close the session"}
  conn.closed: {retry: never, outcome: rejected, class: ConnectionClosed, doc: "closed by the application"}
  auth.rejected: {retry: reauth, outcome: rejected, class: AuthError, doc: "the broker rejected the CONNECT"}
  request.timeout: {retry: never, outcome: unknown, class: TimeoutError, doc: "the SDK's deadline passed; the outcome is rejected if the request was not sent"}
  request.overload: {retry: backoff, outcome: rejected, class: OverloadedError, doc: "a local queue is full; if the outcome is unknown, too much of a response was left unread"}
  protocol.violation: {retry: reconnect, outcome: unknown, class: ProtocolError, doc: "malformed or impossible frame"}
  handle.stale: {retry: never, outcome: rejected, class: StaleHandleError, doc: "the handle belongs to an earlier session"}
  sub.lost: {retry: immediate, class: SubscriptionLost, reasons: [disconnected, subscription_ended, decode_error, overflow, client_closed], doc: "a subscription ended; the error has the reason and the number of dropped items"}
  lease.lost: {retry: never, class: LeaseLost, reasons: [expired, fenced, disconnected, broker_restarted, client_closed], doc: "the lease was lost; the reason says why"}
  obs.view_too_large: {retry: never, class: InventoryTooLarge, doc: "the view has more than obs_view_items_max items"}
  consumer.stuck: {retry: never, class: OverloadedError, doc: "every slot of a consumer is held by a handler that has not returned after its cancellation"}
  payload.invalid: {retry: never, class: PayloadError, doc: "a typed handle could not encode a value or decode a body; the message names the field"}
  job.suspended: {retry: never, class: JobSuspended, doc: "the job waits for a step, so this delivery has ended; its handler runs again later"}
  job.own_key: {retry: never, outcome: rejected, class: QueueError, doc: "a handler sent a job with the unique key of its own job, which would store nothing; nothing was sent"}
  outbox.abandoned: {retry: never, outcome: unknown, class: QueueError, doc: "the client has closed with messages in its outboxes that may not be stored; the message has their count"}

# Classes of the SDKs: every code and condition names one, every leaf is named by one. Root is FitzError.
classes:
  FitzError: {doc: The base of all SDK errors.}
  ConfigError: {parent: FitzError, doc: An invalid argument or option; nothing was sent.}
  ConnectionError: {parent: FitzError, doc: The connection is not usable.}
  ConnectionLost: {parent: ConnectionError, doc: The connection was lost.}
  ConnectionRefused: {parent: ConnectionError, doc: The connection could not be opened.}
  ConnectionDraining: {parent: ConnectionError, doc: The broker announced that it will close the session.}
  ConnectionClosed: {parent: ConnectionError, doc: Closed by the application.}
  AuthError: {parent: FitzError, doc: The JWT was rejected or has expired.}
  TimeoutError: {parent: FitzError, doc: The SDK's deadline passed. Cancellation by the caller uses the language's own mechanism.}
  ProtocolError: {parent: FitzError, doc: A malformed or impossible frame.}
  OverloadedError: {parent: FitzError, doc: A local queue is full.}
  StaleHandleError: {parent: FitzError, doc: The handle belongs to an earlier session.}
  SubscriptionLost: {parent: FitzError, doc: "A subscription ended, with reason and dropped count."}
  LeaseLost: {parent: FitzError, doc: "A lease was lost; the error has the reason."}
  InventoryTooLarge: {parent: FitzError, doc: An observer's view exceeded its item limit.}
  PayloadError: {parent: FitzError, doc: A value or a body does not fit the type of its handle.}
  JobSuspended: {parent: FitzError, doc: "The job waits for a step, so its handler must return. It is not a failure."}
  ServerError: {parent: FitzError, doc: The broker answered with a code; unknown codes keep their number.}
  LeaseError: {parent: ServerError, doc: An error from the lease domain.}
  KvError: {parent: ServerError, doc: An error from the KV domain.}
  StreamError: {parent: ServerError, doc: An error from the stream domain.}
  NoticeError: {parent: ServerError, doc: An error from the notice domain.}
  QueueError: {parent: ServerError, doc: An error from the queue domain.}
  RpcError: {parent: ServerError, doc: An error from the RPC domain.}
  ScheduleError: {parent: ServerError, doc: An error from the schedule domain.}
  CommitError: {parent: ServerError, doc: An error of a commit as a whole.}
  AttachmentError: {parent: ServerError, doc: A transfer of an attachment or a large body failed.}
  LevelUnreachable: {parent: CommitError, doc: The broker cannot reach the acknowledgement level.}
  KvVersionConflict: {parent: KvError, doc: A key does not have the expected version.}
  StorageCorrupt: {parent: ServerError, doc: The broker's stored data is corrupt.}
  SelectorInvalid: {parent: ServerError, doc: A selector is invalid.}
  SubscriptionLimit: {parent: ServerError, doc: The subscription limit is reached.}
  CursorInvalid: {parent: ServerError, doc: "A cursor is no longer usable, with its reason."}
  Unauthorized: {parent: ServerError, doc: Permission denied.}
  RequestCancelled: {parent: ServerError, doc: Cancelled by the caller’s CANCEL.}
  BrokerUnavailable: {parent: ServerError, doc: The broker cannot accept the request at the moment.}
  LeaseHeld: {parent: LeaseError, doc: A specific lease error.}
  LeaseFenced: {parent: LeaseError, doc: A specific lease error.}
  LeaseExpired: {parent: LeaseError, doc: A specific lease error.}
  LeaseNotFound: {parent: LeaseError, doc: A specific lease error.}
  LeaseBadRequest: {parent: LeaseError, doc: A specific lease error.}
  LeaseTimeout: {parent: LeaseError, doc: A specific lease error.}
  LeaseQueueFull: {parent: LeaseError, doc: A specific lease error.}
