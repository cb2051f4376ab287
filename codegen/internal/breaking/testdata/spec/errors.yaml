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
  session: {from: 9000, to: 9999}   # the extension range, which the public registry does not use

errors:
  KV_TRANSACTION_NOT_FOUND: {code: 1001, domain: kv, retry: never, outcome: rejected, class: KvError, doc: "unknown, foreign, finished or idled-out transaction"}
  KV_INVALID_MODE: {code: 1002, domain: kv, retry: never, outcome: rejected, class: KvError, doc: "mode or persistence byte not 0 or 1"}
  KV_KEY_NOT_FOUND: {code: 1003, domain: kv, retry: never, outcome: rejected, class: KvError, doc: "reserved; GET reports absence as success"}
  KV_ISOLATION_CONFLICT: {code: 1004, domain: kv, retry: backoff, outcome: rejected, class: KvError, doc: "another read-write transaction holds the route"}
  KV_WRITE_IN_READONLY: {code: 1005, domain: kv, retry: never, outcome: rejected, class: KvError, doc: "mutation in a read-only transaction"}
  KV_KEY_EXISTS: {code: 1006, domain: kv, retry: never, outcome: rejected, class: KvError, doc: "INSERT on a present key; the transaction stays usable"}
  KV_INVALID_ROUTE: {code: 1007, domain: kv, retry: never, outcome: rejected, class: KvError, doc: "bad route, route of another transaction, bad range, malformed request, size bound"}
  KV_REALM_MISMATCH: {code: 1008, domain: kv, retry: never, outcome: rejected, class: KvError, doc: "never sent, accepted"}
  KV_BACKEND_ERROR: {code: 1009, domain: kv, retry: never, outcome: unknown, class: KvError, doc: "storage failure or lost outcome"}
  KV_TRANSACTION_ABORTED: {code: 1010, domain: kv, retry: never, outcome: rejected, class: KvError, doc: "transaction budget exceeded, rolled back"}
  KV_UNAUTHORIZED: {code: 1011, domain: kv, retry: never, outcome: rejected, class: Unauthorized, doc: "permission denied"}
  KV_INVALID_SUBSCRIPTION_PATTERN: {code: 1012, domain: kv, retry: never, outcome: rejected, class: SelectorInvalid, doc: "pattern fails the grammar"}
  KV_SUBSCRIPTION_LIMIT: {code: 1013, domain: kv, retry: never, outcome: rejected, class: SubscriptionLimit, doc: "W-93"}
  KV_BUSY: {code: 1014, domain: kv, retry: backoff, outcome: rejected, class: BrokerUnavailable, doc: "not accepted, mailbox or transaction table full"}
  STREAM_CONCURRENCY_CONFLICT: {code: 2001, domain: stream, retry: never, outcome: rejected, class: StreamError, doc: "expected offset is not the next offset"}
  STREAM_SESSION_ALREADY_ACTIVE: {code: 2002, domain: stream, retry: never, outcome: rejected, class: StreamError, doc: "another append session holds the resource"}
  STREAM_SESSION_NOT_FOUND: {code: 2003, domain: stream, retry: never, outcome: rejected, class: StreamError, doc: "unknown, foreign or finished append session"}
  STREAM_INVALID_READ_BOUND: {code: 2004, domain: stream, retry: never, outcome: rejected, class: StreamError, doc: "bad continuation, bad bound"}
  STREAM_RESOURCE_NOT_FOUND: {code: 2005, domain: stream, retry: never, outcome: rejected, class: StreamError, doc: "never sent, accepted"}
  STREAM_FILTER_UNSUPPORTED_VERSION: {code: 2006, domain: stream, retry: never, outcome: rejected, class: StreamError, doc: "filter marker unknown"}
  STREAM_FILTER_INVALID_PAYLOAD: {code: 2007, domain: stream, retry: never, outcome: rejected, class: StreamError, doc: "filter malformed or over a bound"}
  STREAM_UNAUTHORIZED: {code: 2009, domain: stream, retry: never, outcome: rejected, class: Unauthorized, doc: "permission denied"}
  STREAM_INVALID_SELECTOR: {code: 2010, domain: stream, retry: never, outcome: rejected, class: SelectorInvalid, doc: "selector or concrete route invalid, malformed request"}
  STREAM_SUBSCRIPTION_LIMIT: {code: 2011, domain: stream, retry: never, outcome: rejected, class: SubscriptionLimit, doc: "W-93"}
  STREAM_BACKEND_ERROR: {code: 2012, domain: stream, retry: never, outcome: unknown, class: StreamError, doc: "storage failure or lost outcome"}
  STREAM_RECORD_TOO_LARGE: {code: 2013, domain: stream, retry: never, outcome: rejected, class: StreamError, doc: "one record alone exceeds a READ reply, or the uncommitted batch its bound"}
  STREAM_BUSY: {code: 2014, domain: stream, retry: backoff, outcome: rejected, class: BrokerUnavailable, doc: "not accepted, mailbox or session table full"}
  NOTICE_INVALID_ROUTE: {code: 3001, domain: notice, retry: never, outcome: rejected, class: NoticeError, doc: "PUBLISH route or size invalid"}
  NOTICE_INVALID_PATTERN: {code: 3002, domain: notice, retry: never, outcome: rejected, class: SelectorInvalid, doc: "pattern invalid, malformed request"}
  NOTICE_SUBSCRIPTION_LIMIT: {code: 3003, domain: notice, retry: never, outcome: rejected, class: SubscriptionLimit, doc: "W-93"}
  NOTICE_TRANSPORT_CLOSED: {code: 3004, domain: notice, retry: reconnect, outcome: rejected, class: NoticeError, doc: "never sent, accepted"}
  NOTICE_BACKEND_ERROR: {code: 3005, domain: notice, retry: never, outcome: unknown, class: NoticeError, doc: "lost outcome"}
  NOTICE_BUSY: {code: 3006, domain: notice, retry: backoff, outcome: rejected, class: BrokerUnavailable, doc: "not accepted"}
  NOTICE_UNAUTHORIZED: {code: 3009, domain: notice, retry: never, outcome: rejected, class: Unauthorized, doc: "permission denied"}
  QUEUE_INVALID_TOKEN: {code: 4001, domain: queue, retry: never, outcome: rejected, class: QueueError, doc: "reservation token wrong"}
  QUEUE_INFLIGHT_EXPIRED: {code: 4002, domain: queue, retry: never, outcome: rejected, class: QueueError, doc: "reservation expired"}
  QUEUE_MESSAGE_NOT_FOUND: {code: 4003, domain: queue, retry: never, outcome: rejected, class: QueueError, doc: "unknown message or reserved by another session"}
  QUEUE_NOT_FOUND: {code: 4004, domain: queue, retry: never, outcome: rejected, class: QueueError, doc: "no such queue"}
  QUEUE_FULL: {code: 4005, domain: queue, retry: backoff, outcome: rejected, class: BrokerUnavailable, doc: "depth, waiter or mailbox bound"}
  QUEUE_BAD_REQUEST: {code: 4006, domain: queue, retry: never, outcome: rejected, class: QueueError, doc: "malformed, bad route, value out of range"}
  QUEUE_BACKEND_ERROR: {code: 4007, domain: queue, retry: never, outcome: unknown, class: QueueError, doc: "storage failure or lost outcome"}
  QUEUE_UNAUTHORIZED: {code: 4009, domain: queue, retry: never, outcome: rejected, class: Unauthorized, doc: "permission denied"}
  QUEUE_INVALID_SUBSCRIPTION_PATTERN: {code: 4010, domain: queue, retry: never, outcome: rejected, class: SelectorInvalid, doc: "pattern fails the grammar (207, 208)"}
  QUEUE_SUBSCRIPTION_LIMIT: {code: 4011, domain: queue, retry: never, outcome: rejected, class: SubscriptionLimit, doc: "W-93"}
  LEASE_HELD: {code: 5001, domain: lease, retry: backoff, outcome: rejected, class: LeaseHeld, doc: "another owner holds, no waiting asked"}
  LEASE_INVALID_FENCE: {code: 5002, domain: lease, retry: never, outcome: rejected, class: LeaseFenced, doc: "right owner, wrong fencing token"}
  LEASE_EXPIRED: {code: 5003, domain: lease, retry: never, outcome: rejected, class: LeaseExpired, doc: "RENEW after expiry"}
  LEASE_NOT_FOUND: {code: 5004, domain: lease, retry: never, outcome: rejected, class: LeaseNotFound, doc: "not held, or not held by this owner"}
  LEASE_INVALID_TOKEN: {code: 5005, domain: lease, retry: never, outcome: rejected, class: LeaseFenced, doc: "never sent; read as 5002"}
  LEASE_TIMEOUT: {code: 5006, domain: lease, retry: backoff, outcome: rejected, class: LeaseTimeout, doc: "wait time over; on 410: inventory unavailable"}
  LEASE_QUEUE_FULL: {code: 5007, domain: lease, retry: backoff, outcome: rejected, class: LeaseQueueFull, doc: "waiter bound, lease bound, listing bound, mailbox full"}
  LEASE_BAD_REQUEST: {code: 5008, domain: lease, retry: never, outcome: rejected, class: LeaseBadRequest, doc: "malformed, bad route, value out of range; on 407 only: registration cap"}
  LEASE_UNAUTHORIZED: {code: 5009, domain: lease, retry: never, outcome: rejected, class: Unauthorized, doc: "permission denied"}
  LEASE_INVALID_SUBSCRIPTION_ROUTE: {code: 5010, domain: lease, retry: never, outcome: rejected, class: SelectorInvalid, doc: "selector of 407, 408 invalid or request malformed"}
  LEASE_INVALID_LIST_CURSOR: {code: 5011, domain: lease, retry: immediate, outcome: rejected, class: CursorInvalid, doc: "cursor misuse, reason in the text (lease.md section 8.4)"}
  LEASE_INVALID_LIST_PATTERN: {code: 5012, domain: lease, retry: never, outcome: rejected, class: SelectorInvalid, doc: "selector of 410 invalid"}
  RPC_TIMEOUT: {code: 6001, domain: rpc, retry: backoff, outcome: unknown, class: RpcError, doc: "no worker frame in time"}
  RPC_WORKER_NOT_FOUND: {code: 6002, domain: rpc, retry: backoff, outcome: unknown, class: RpcError, doc: "worker left or was closed during the call"}
  RPC_BACKPRESSURE: {code: 6003, domain: rpc, retry: backoff, outcome: rejected, class: BrokerUnavailable, doc: "a bound of waiting calls, searches or registrations, or mailbox full; also sent by saturated workers"}
  RPC_ROUTE_NOT_REGISTERED: {code: 6004, domain: rpc, retry: backoff, outcome: rejected, class: RpcError, doc: "no worker matches"}
  RPC_CORRELATION_NOT_FOUND: {code: 6005, domain: rpc, retry: never, outcome: rejected, class: RpcError, doc: "never sent, accepted"}
  RPC_INVALID_SEQUENCE: {code: 6006, domain: rpc, retry: never, outcome: unknown, class: RpcError, doc: "worker broke the frame sequence"}
  RPC_DUPLICATE_CORRELATION: {code: 6007, domain: rpc, retry: never, outcome: rejected, class: RpcError, doc: "uuid already live in the session"}
  RPC_WRONG_WORKER: {code: 6008, domain: rpc, retry: never, outcome: rejected, class: RpcError, doc: "never sent, accepted"}
  RPC_UNAUTHORIZED: {code: 6009, domain: rpc, retry: never, outcome: rejected, class: Unauthorized, doc: "permission denied"}
  RPC_BACKEND_ERROR: {code: 6010, domain: rpc, retry: never, outcome: unknown, class: RpcError, doc: "malformed call, lost outcome, worker handler failure"}
  RPC_INVALID_ROUTE: {code: 6011, domain: rpc, retry: never, outcome: rejected, class: RpcError, doc: "call route invalid or with wildcard"}
  RPC_INVALID_SUBSCRIPTION_PATTERN: {code: 6012, domain: rpc, retry: never, outcome: rejected, class: SelectorInvalid, doc: "worker pattern, credit or extension invalid"}
  RPC_SUBSCRIPTION_LIMIT: {code: 6013, domain: rpc, retry: never, outcome: rejected, class: SubscriptionLimit, doc: "W-93"}
  SCHEDULE_NOT_FOUND: {code: 7001, domain: schedule, retry: never, outcome: rejected, class: ScheduleError, doc: "never sent, accepted"}
  SCHEDULE_INVALID_CRON: {code: 7002, domain: schedule, retry: never, outcome: rejected, class: ScheduleError, doc: "cron text invalid or never matches"}
  SCHEDULE_LIMIT: {code: 7003, domain: schedule, retry: never, outcome: rejected, class: ScheduleError, doc: "definition bound"}
  SCHEDULE_PARSE_ERROR: {code: 7004, domain: schedule, retry: never, outcome: rejected, class: ScheduleError, doc: "malformed request, bad route, size bound"}
  SCHEDULE_INVALID_TARGET: {code: 7005, domain: schedule, retry: never, outcome: rejected, class: ScheduleError, doc: "never sent, accepted"}
  SCHEDULE_INVALID_SUBSCRIPTION_PATTERN: {code: 7006, domain: schedule, retry: never, outcome: rejected, class: SelectorInvalid, doc: "selector fails the grammar"}
  SCHEDULE_SUBSCRIPTION_LIMIT: {code: 7007, domain: schedule, retry: never, outcome: rejected, class: SubscriptionLimit, doc: "W-93"}
  SCHEDULE_INVALID_DELIVERY_MODE: {code: 7008, domain: schedule, retry: never, outcome: rejected, class: ScheduleError, doc: "mode byte not 0 or 1"}
  SCHEDULE_UNAUTHORIZED: {code: 7009, domain: schedule, retry: never, outcome: rejected, class: Unauthorized, doc: "permission denied"}
  SCHEDULE_BACKEND_ERROR: {code: 7010, domain: schedule, retry: backoff, outcome: rejected, class: BrokerUnavailable, doc: "not accepted"}
  SCHEDULE_TIMEOUT: {code: 7011, domain: schedule, retry: never, outcome: unknown, class: ScheduleError, doc: "may have been applied"}
  REQUEST_CANCELLED: {code: 9001, domain: session, carried_by: "reply of 400, 202", retry: never, outcome: rejected, class: RequestCancelled, doc: "cancelled by CANCEL"}
  SUB_SLOW_CONSUMER: {code: 9101, domain: session, carried_by: "SUB_ENDED", retry: immediate, class: SubscriptionLost, doc: "NOTIFY share exceeded"}
  SUB_BROKER_ERROR: {code: 9102, domain: session, carried_by: "SUB_ENDED", retry: backoff, class: SubscriptionLost, doc: "a domain failed or was stopped (E-12) and dropped the registration"}
  GOAWAY_SHUTDOWN: {code: 9201, domain: session, carried_by: "GOAWAY", retry: reconnect, class: ConnectionDraining, doc: "process ends"}
  GOAWAY_DRAIN: {code: 9202, domain: session, carried_by: "GOAWAY", retry: reconnect, class: ConnectionDraining, doc: "replacement or rebalance"}
  TOKEN_NOT_ACCEPTED: {code: 9203, domain: session, carried_by: "GOAWAY", retry: reauth, outcome: rejected, class: AuthError, doc: "every mistake of a token without a code of its own"}
  TOKEN_EXPIRED: {code: 9204, domain: session, carried_by: "GOAWAY", retry: reauth, outcome: rejected, class: AuthError, doc: "well signed, and its exp has passed"}
  TOKEN_NOT_YET_VALID: {code: 9205, domain: session, carried_by: "GOAWAY", retry: backoff, outcome: rejected, class: AuthError, doc: "well signed, and its nbf is to come; the same token is accepted later"}
  TOKEN_KEY_UNKNOWN: {code: 9206, domain: session, carried_by: "GOAWAY", retry: backoff, outcome: rejected, class: AuthError, doc: "the key set lacks its signing key and is read again (A-04); the same token may be accepted later"}
  TOKEN_FAMILY_UNKNOWN: {code: 9207, domain: session, carried_by: "GOAWAY", retry: reauth, outcome: rejected, class: AuthError, doc: "well signed, and its identity has no family"}

# Conditions that an SDK finds by itself; they never travel and have no number (errors.md section 4).
local:
  config.invalid: {retry: never, outcome: rejected, class: ConfigError, doc: "bad URL, option, route or selector, found before sending"}
  conn.lost: {retry: reconnect, outcome: unknown, class: ConnectionLost, doc: "transport lost; a request that was not sent yet is rejected"}
  conn.refused: {retry: reconnect, outcome: rejected, class: ConnectionRefused, doc: "the connection could not be opened"}
  conn.unsupported: {retry: reconnect, outcome: rejected, class: ConnectionRefused, doc: "the broker lacks a capability that this SDK needs"}
  conn.goaway: {retry: reconnect, outcome: rejected, class: ConnectionDraining, doc: "the broker announced its end"}
  conn.closed: {retry: never, outcome: rejected, class: ConnectionClosed, doc: "closed by the application"}
  auth.rejected: {retry: reauth, outcome: rejected, class: AuthError, doc: "CONNECT refused"}
  request.timeout: {retry: never, outcome: unknown, class: TimeoutError, doc: "SDK deadline; what was not sent yet is rejected"}
  request.overload: {retry: backoff, outcome: rejected, class: OverloadedError, doc: "local queue full; with the outcome unknown, too much of an answer is unread"}
  protocol.violation: {retry: reconnect, outcome: unknown, class: ProtocolError, doc: "malformed or impossible frame"}
  handle.stale: {retry: never, outcome: rejected, class: StaleHandleError, doc: "handle of an earlier session"}
  sub.lost: {retry: immediate, class: SubscriptionLost, reasons: [disconnected, subscription_ended, decode_error, overflow, client_closed], doc: "a subscription ended; reason and dropped count"}
  lease.lost: {retry: never, class: LeaseLost, reasons: [expired, fenced, disconnected, broker_restarted, client_closed], doc: "the handle ended; its reason tells why"}
  obs.view_too_large: {retry: never, class: InventoryTooLarge, doc: "obs_view_items_max exceeded"}

# Classes of the SDKs: every code and condition names one, every leaf is named by one. Root is FitzError.
classes:
  FitzError: {doc: Root of everything an SDK raises.}
  ConfigError: {parent: FitzError, doc: Found before anything was sent.}
  ConnectionError: {parent: FitzError, doc: The connection is not usable.}
  ConnectionLost: {parent: ConnectionError, doc: Transport lost.}
  ConnectionRefused: {parent: ConnectionError, doc: Could not be opened.}
  ConnectionDraining: {parent: ConnectionError, doc: The broker announced its end.}
  ConnectionClosed: {parent: ConnectionError, doc: Closed by the application.}
  AuthError: {parent: FitzError, doc: The token was rejected or has expired.}
  TimeoutError: {parent: FitzError, doc: The deadline of the SDK passed; cancellation by the caller is the language’s own signal.}
  ProtocolError: {parent: FitzError, doc: A malformed or impossible frame.}
  OverloadedError: {parent: FitzError, doc: A local queue is full.}
  StaleHandleError: {parent: FitzError, doc: A handle of an earlier session.}
  SubscriptionLost: {parent: FitzError, doc: "A subscription ended, with reason and dropped count."}
  LeaseLost: {parent: FitzError, doc: "A lease ended, with its reason."}
  InventoryTooLarge: {parent: FitzError, doc: An observer met more items than it may keep.}
  ServerError: {parent: FitzError, doc: The broker answered with a code; unknown codes keep their number.}
  LeaseError: {parent: ServerError, doc: Refusal of the lease domain.}
  KvError: {parent: ServerError, doc: Refusal of the KV domain.}
  StreamError: {parent: ServerError, doc: Refusal of the stream domain.}
  NoticeError: {parent: ServerError, doc: Refusal of the notice domain.}
  QueueError: {parent: ServerError, doc: Refusal of the queue domain.}
  RpcError: {parent: ServerError, doc: Refusal of the RPC domain.}
  ScheduleError: {parent: ServerError, doc: Refusal of the schedule domain.}
  SelectorInvalid: {parent: ServerError, doc: A selector fails the grammar.}
  SubscriptionLimit: {parent: ServerError, doc: A registration cap is reached.}
  CursorInvalid: {parent: ServerError, doc: "A cursor is no longer usable, with its reason."}
  Unauthorized: {parent: ServerError, doc: Permission denied.}
  RequestCancelled: {parent: ServerError, doc: Cancelled by the caller’s CANCEL.}
  BrokerUnavailable: {parent: ServerError, doc: The broker does not take the request now.}
  LeaseHeld: {parent: LeaseError, doc: One reason of a lease refusal.}
  LeaseFenced: {parent: LeaseError, doc: One reason of a lease refusal.}
  LeaseExpired: {parent: LeaseError, doc: One reason of a lease refusal.}
  LeaseNotFound: {parent: LeaseError, doc: One reason of a lease refusal.}
  LeaseBadRequest: {parent: LeaseError, doc: One reason of a lease refusal.}
  LeaseTimeout: {parent: LeaseError, doc: One reason of a lease refusal.}
  LeaseQueueFull: {parent: LeaseError, doc: One reason of a lease refusal.}
