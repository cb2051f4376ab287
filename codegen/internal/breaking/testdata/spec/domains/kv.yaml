# yaml-language-server: $schema=../schema/domain.schema.json
domain: kv
number: 1
doc: Transactions over ordered keys, with one keyspace for each route.
routes: kv
mistakes: {malformed: KV_INVALID_ROUTE, route: KV_INVALID_ROUTE, denied: KV_UNAUTHORIZED, not_accepted: KV_BUSY}

enums:
  tx_mode:
    type: u8
    closed: true
    doc: What a transaction may do.
    values:
      read_only: {value: 0, doc: Read.}
      read_write: {value: 1, doc: Read and write.}
  persistence:
    type: u8
    closed: true
    doc: When a COMMIT is answered.
    values:
      buffered: {value: 0, doc: Before the flush.}
      sync: {value: 1, doc: After the flush.}

structs:
  pair:
    doc: One key with its value.
    fields:
      - {name: key, type: bytes, bound: record_value_max, doc: The key.}
      - {name: value, type: bytes, bound: record_value_max, doc: The value.}
  commit_ext:
    doc: How a transaction is stored.
    fields:
      - {name: persistence, type: persistence, code: KV_INVALID_MODE, doc: It replaces that of BEGIN.}

operations:
  begin:
    message: 100
    doc: Open a transaction on one route. A read-only one needs read access instead of write access.
    access: {level: write, on: route, as: exact}
    checked_by_handler: true
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The keyspace.}
      - {name: mode, type: tx_mode, code: KV_INVALID_MODE, doc: What it may do.}
      - {name: persistence, type: persistence, code: KV_INVALID_MODE, presence: tail, default: buffered, doc: For a COMMIT that names none.}
    reply:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
    errors: [KV_INVALID_ROUTE, KV_INVALID_MODE, KV_ISOLATION_CONFLICT, KV_UNAUTHORIZED, KV_BUSY]
    envelope: coded
    clauses: [K-01, K-02, K-15, K-21]

  commit:
    message: 101
    doc: End a transaction and store its changes.
    access: {level: session}
    checked_by_handler: true
    request:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
      - {name: route, type: route, bound: route_bytes_max, doc: Its route.}
      - {name: ext, type: commit_ext, presence: tail, doc: Existing clients may leave it out.}
    reply: []
    errors: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_ROUTE, KV_BUSY, KV_INVALID_MODE, KV_BACKEND_ERROR]
    envelope: coded
    clauses: [K-01, K-17, K-18, K-22]

  rollback:
    message: 102
    doc: End a transaction and drop its changes.
    access: {level: session}
    checked_by_handler: true
    request:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
      - {name: route, type: route, bound: route_bytes_max, doc: Its route.}
    reply: []
    errors: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_ROUTE, KV_BUSY]
    envelope: coded
    clauses: [K-05, K-22]

  get:
    message: 103
    doc: Read the value of a key.
    access: {level: session}
    checked_by_handler: true
    request:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
      - {name: route, type: route, bound: route_bytes_max, doc: Its route.}
      - {name: key, type: bytes, bound: kv_key_bytes_max, doc: The key.}
    reply:
      - {name: value, type: bytes, bound: record_value_max, presence: flag, doc: The value of a key that is present.}
    read_only: true
    errors: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_ROUTE, KV_BUSY]
    envelope: coded
    clauses: [K-03, K-04, K-08]

  put:
    message: 104
    doc: Set the value of a key.
    access: {level: session}
    checked_by_handler: true
    request:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
      - {name: route, type: route, bound: route_bytes_max, doc: Its route.}
      - {name: key, type: bytes, bound: kv_key_bytes_max, doc: The key.}
      - {name: value, type: bytes, bound: kv_value_bytes_max, doc: The value.}
    reply: []
    errors: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_ROUTE, KV_BUSY, KV_WRITE_IN_READONLY, KV_TRANSACTION_ABORTED]
    envelope: coded
    clauses: [K-07, K-16, K-24]

  insert:
    message: 105
    doc: Set the value of a key that is absent.
    access: {level: session}
    checked_by_handler: true
    request:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
      - {name: route, type: route, bound: route_bytes_max, doc: Its route.}
      - {name: key, type: bytes, bound: kv_key_bytes_max, doc: The key.}
      - {name: value, type: bytes, bound: kv_value_bytes_max, doc: The value.}
    reply: []
    errors: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_ROUTE, KV_BUSY, KV_WRITE_IN_READONLY, KV_TRANSACTION_ABORTED, KV_KEY_EXISTS]
    envelope: coded
    clauses: [K-08, K-23]

  delete:
    message: 106
    doc: Remove a key. One that is absent counts as removed.
    access: {level: session}
    checked_by_handler: true
    request:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
      - {name: route, type: route, bound: route_bytes_max, doc: Its route.}
      - {name: key, type: bytes, bound: kv_key_bytes_max, doc: The key.}
    reply: []
    errors: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_ROUTE, KV_BUSY, KV_WRITE_IN_READONLY, KV_TRANSACTION_ABORTED]
    envelope: coded
    clauses: [K-08]

  delete_range:
    message: 107
    doc: Remove the keys of a range.
    access: {level: session}
    checked_by_handler: true
    request:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
      - {name: route, type: route, bound: route_bytes_max, doc: Its route.}
      - {name: start, type: bytes, bound: kv_key_bytes_max, doc: First key.}
      - {name: end, type: bytes, bound: kv_key_bytes_max, doc: Key behind the last one.}
    reply: []
    errors: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_ROUTE, KV_BUSY, KV_WRITE_IN_READONLY, KV_TRANSACTION_ABORTED]
    envelope: coded
    clauses: [K-09]

  scan:
    message: 108
    doc: Read one page of keys.
    access: {level: session}
    checked_by_handler: true
    request:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
      - {name: route, type: route, bound: route_bytes_max, doc: Its route.}
      - {name: start, type: bytes, bound: kv_key_bytes_max, presence: flag, doc: First key.}
      - {name: end, type: bytes, bound: kv_key_bytes_max, presence: flag, doc: Key behind the last one.}
      - {name: limit, type: u32, unit: items, presence: flag, doc: "Most pairs; absent or 0 means what fits."}
      - {name: reverse, type: bool, doc: In descending order.}
      - {name: start_exclusive, type: bool, presence: tail, default: false, doc: Without start itself.}
    reply:
      - {name: pairs, type: list<pair>, bound: kv_scan_page_max, bytes: reply_value_max, doc: The pairs.}
      - {name: has_more, type: bool, doc: Whether a further key matches.}
    read_only: true
    errors: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_ROUTE, KV_BUSY]
    envelope: coded
    clauses: [K-10, K-11, K-12, K-13]

  subscribe:
    message: 109
    doc: Receive hints of commits whose routes match.
    access: {level: read, on: pattern, as: contained}
    mistakes: {malformed: KV_INVALID_SUBSCRIPTION_PATTERN, route: KV_INVALID_SUBSCRIPTION_PATTERN}
    request:
      - {name: pattern, type: selector, bound: route_bytes_max, doc: "Original text, which is the identity of the registration."}
    reply:
      - {name: subscription_id, type: u64, role: registration, nonzero: true, doc: The registration.}
    idempotent: {by: [session, pattern]}
    registers: notify
    errors: [KV_INVALID_SUBSCRIPTION_PATTERN, KV_SUBSCRIPTION_LIMIT, KV_UNAUTHORIZED, KV_BUSY]
    envelope: coded
    clauses: [W-91, W-93]

  unsubscribe:
    message: 110
    doc: End a registration of this session. One that does not exist counts as ended.
    access: {level: read, on: pattern, as: contained}
    mistakes: {malformed: KV_INVALID_SUBSCRIPTION_PATTERN, route: KV_INVALID_SUBSCRIPTION_PATTERN}
    request:
      - {name: pattern, type: selector, bound: route_bytes_max, doc: Text of the registration.}
    reply: []
    idempotent: {by: [session, pattern]}
    errors: [KV_INVALID_SUBSCRIPTION_PATTERN, KV_UNAUTHORIZED, KV_BUSY]
    envelope: coded
    clauses: [W-95]

messages:
  notify:
    message: 111
    class: push
    direction: to_client
    doc: A transaction has changed a keyspace.
    fields:
      - {name: subscription_id, type: u64, role: registration, doc: The registration that matched.}
      - {name: concrete_route, type: route, bound: route_bytes_max, doc: The keyspace.}
      - {name: mutation_count, type: u64, doc: Operations of the transaction that write.}
    overflow: end_registration
    clauses: [K-19]
