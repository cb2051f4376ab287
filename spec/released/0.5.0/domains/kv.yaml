# yaml-language-server: $schema=../schema/domain.schema.json
domain: kv
number: 1
doc: Ordered keys with versions, expiry and transactions, with one keyspace for each route.
routes: kv
mistakes: {malformed: KV_INVALID_ROUTE, route: KV_INVALID_ROUTE, denied: KV_UNAUTHORIZED, not_accepted: KV_BUSY}

enums:
  tx_mode:
    type: u8
    closed: true
    doc: A transaction's mode.
    values:
      read_only: {value: 0, doc: Read.}
      read_write: {value: 1, doc: Read and write.}
  persistence:
    type: u8
    closed: true
    doc: When a COMMIT is answered.
    values:
      buffered: {value: 0, doc: Reply before the fsync.}
      sync: {value: 1, doc: Reply after the fsync.}
  verb:
    type: u8
    closed: true
    doc: What a WRITE does.
    values:
      put: {value: 0, doc: Set the value.}
      insert: {value: 1, doc: Set the value of a key that is absent.}
      remove: {value: 2, doc: Remove the key.}

structs:
  row:
    doc: A value with its version.
    fields:
      - {name: version, type: u64, nonzero: true, doc: The version.}
      - {name: value, type: bytes, bound: record_value_max, doc: The value.}
  pair:
    doc: One key with its value.
    fields:
      - {name: key, type: bytes, bound: record_value_max, doc: The key.}
      - {name: value, type: bytes, bound: record_value_max, doc: The value.}
  named_key:
    doc: One key.
    fields:
      - {name: key, type: bytes, bound: record_value_max, doc: The key.}
  found_entry:
    doc: The state of one key.
    fields:
      - {name: version, type: u64, doc: "The version, or 0 if the key is absent."}
      - {name: value, type: bytes, bound: record_value_max, doc: The value.}
      - {name: expires_at, type: u64, format: unix_ms, doc: "When the key expires, or 0 if it does not."}
  commit_ext:
    doc: How a transaction is stored.
    fields:
      - {name: persistence, type: persistence, code: KV_INVALID_MODE, doc: Overrides the persistence given at BEGIN.}
  file:
    doc: A payload that travels in blocks and belongs to an item of this message.
    fields: [{include: file}]

# Whichever request writes the definitions of connectors is audited, when its route is authorized (A-78).
operations:
  begin:
    message: 100
    doc: Open a transaction on one route. A read-only one needs read access instead of write access.
    access:
      level: write
      on: route
      as: exact
      unless: read_only
      also:
        - {level: read, scheme: kv, of: the keyspace, with: read_only}
    audit: none
    checked_by_handler: true
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The keyspace.}
      - {name: mode, type: tx_mode, code: KV_INVALID_MODE, doc: Read-only or read-write.}
      - {name: persistence, type: persistence, code: KV_INVALID_MODE, presence: tail, default: buffered, doc: The default for a COMMIT that gives none.}
    reply:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
    errors: [KV_INVALID_ROUTE, KV_INVALID_MODE, KV_ISOLATION_CONFLICT, KV_UNAUTHORIZED, KV_BUSY]
    envelope: coded
    clauses: [K-01, K-02, K-15, K-21]

  commit:
    message: 101
    doc: Commit a transaction.
    access: {level: session}
    audit: none
    checked_by_handler: true
    request:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
      - {name: route, type: route, bound: route_bytes_max, doc: Its route.}
      - {name: ext, type: commit_ext, presence: tail, doc: Public Fitz clients may omit it.}
    reply: []
    errors: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_ROUTE, KV_BUSY, KV_INVALID_MODE, KV_BACKEND_ERROR, STORAGE_CORRUPT]
    envelope: coded
    stores: true
    clauses: [K-01, K-17, K-18, K-22]

  rollback:
    message: 102
    doc: Roll back a transaction.
    access: {level: session}
    audit: none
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
    audit: none
    checked_by_handler: true
    request:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
      - {name: route, type: route, bound: route_bytes_max, doc: Its route.}
      - {name: key, type: bytes, bound: kv_key_bytes_max, doc: The key.}
    reply:
      - {name: value, type: bytes, bound: record_value_max, presence: flag, doc: The value of a key that is present.}
      - {name: files, type: list<file>, format: files, bound: attachment_list_max, needs: transfer, presence: tail_flag, doc: "The large value and the attachment."}
    read_only: true
    errors: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_ROUTE, KV_BUSY, STORAGE_CORRUPT, ATTACHMENT_UNSUPPORTED]
    envelope: coded
    clauses: [K-03, K-04, K-08]

  put:
    message: 104
    doc: Set the value of a key.
    access: {level: session}
    audit: none
    checked_by_handler: true
    request:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
      - {name: route, type: route, bound: route_bytes_max, doc: Its route.}
      - {name: key, type: bytes, bound: kv_key_bytes_max, doc: The key.}
      - {name: value, type: bytes, bound: kv_value_bytes_max, doc: The value.}
      - {name: files, type: list<file>, format: files, bound: attachment_list_max, needs: transfer, presence: tail_flag, doc: "The large value and the attachment."}
      - {name: ttl, type: u64, unit: ms, min: 1, max: kv_ttl_ms_max, needs: kv_control, presence: tail_flag, doc: "How long the key lives, counted from the commit."}
    reply: []
    errors: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_ROUTE, KV_BUSY, KV_WRITE_IN_READONLY, KV_TRANSACTION_ABORTED, ATTACHMENT_BAD_REQUEST, ATTACHMENT_NOT_FOUND]
    envelope: coded
    clauses: [K-07, K-16, K-24]

  insert:
    message: 105
    doc: Set the value of a key that is absent.
    access: {level: session}
    audit: none
    checked_by_handler: true
    request:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
      - {name: route, type: route, bound: route_bytes_max, doc: Its route.}
      - {name: key, type: bytes, bound: kv_key_bytes_max, doc: The key.}
      - {name: value, type: bytes, bound: kv_value_bytes_max, doc: The value.}
      - {name: files, type: list<file>, format: files, bound: attachment_list_max, needs: transfer, presence: tail_flag, doc: "The large value and the attachment."}
      - {name: ttl, type: u64, unit: ms, min: 1, max: kv_ttl_ms_max, needs: kv_control, presence: tail_flag, doc: "How long the key lives, counted from the commit."}
    reply: []
    errors: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_ROUTE, KV_BUSY, KV_WRITE_IN_READONLY, KV_TRANSACTION_ABORTED, KV_KEY_EXISTS, STORAGE_CORRUPT, ATTACHMENT_BAD_REQUEST, ATTACHMENT_NOT_FOUND]
    envelope: coded
    clauses: [K-08, K-23]

  delete:
    message: 106
    doc: Remove a key. One that is absent counts as removed.
    access: {level: session}
    audit: none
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
    audit: {event: deletion, route: route}
    checked_by_handler: true
    request:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
      - {name: route, type: route, bound: route_bytes_max, doc: Its route.}
      - {name: start, type: bytes, bound: kv_key_bytes_max, doc: First key.}
      - {name: end, type: bytes, bound: kv_key_bytes_max, doc: "End of the range, exclusive."}
    reply: []
    errors: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_ROUTE, KV_BUSY, KV_WRITE_IN_READONLY, KV_TRANSACTION_ABORTED]
    envelope: coded
    clauses: [K-09]

  scan:
    message: 108
    doc: Read one page of keys.
    access: {level: session}
    audit: none
    checked_by_handler: true
    request:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
      - {name: route, type: route, bound: route_bytes_max, doc: Its route.}
      - {name: start, type: bytes, bound: kv_key_bytes_max, presence: flag, doc: First key.}
      - {name: end, type: bytes, bound: kv_key_bytes_max, presence: flag, doc: "End of the range, exclusive."}
      - {name: limit, type: u32, unit: items, presence: flag, doc: "Maximum pairs; absent or 0 means as many as fit."}
      - {name: reverse, type: bool, doc: In descending order.}
      - {name: start_exclusive, type: bool, presence: tail, default: false, doc: Without start itself.}
    reply:
      - {name: pairs, type: list<pair>, bound: kv_scan_page_max, bytes: reply_value_max, doc: The pairs.}
      - {name: has_more, type: bool, doc: Whether a further key matches.}
      - {name: files, type: list<file>, format: files, bound: attachment_list_max, needs: transfer, presence: tail_flag, doc: "The large values and attachments of the pairs."}
    read_only: true
    errors: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_ROUTE, KV_BUSY, STORAGE_CORRUPT, ATTACHMENT_UNSUPPORTED]
    envelope: coded
    clauses: [K-10, K-11, K-12, K-13]

  subscribe:
    message: 109
    doc: Subscribe to commit notifications for matching routes.
    access: {level: read, on: pattern, as: contained}
    audit: none
    mistakes: {malformed: KV_INVALID_SUBSCRIPTION_PATTERN, route: KV_INVALID_SUBSCRIPTION_PATTERN}
    request:
      - {name: pattern, type: selector, bound: route_bytes_max, doc: "The pattern; its exact string identifies the registration."}
    reply:
      - {name: subscription_id, type: u64, role: registration, nonzero: true, doc: The registration.}
    idempotent: {by: [session, pattern]}
    registers: notify
    errors: [KV_INVALID_SUBSCRIPTION_PATTERN, KV_SUBSCRIPTION_LIMIT, KV_UNAUTHORIZED, KV_BUSY]
    envelope: coded
    clauses: [W-91, W-93]

  unsubscribe:
    message: 110
    doc: Remove a registration of this session. Removing an unknown one succeeds.
    access: {level: read, on: pattern, as: contained}
    audit: none
    mistakes: {malformed: KV_INVALID_SUBSCRIPTION_PATTERN, route: KV_INVALID_SUBSCRIPTION_PATTERN}
    request:
      - {name: pattern, type: selector, bound: route_bytes_max, doc: The pattern string that was subscribed.}
    reply: []
    idempotent: {by: [session, pattern]}
    errors: [KV_INVALID_SUBSCRIPTION_PATTERN, KV_UNAUTHORIZED, KV_BUSY]
    envelope: coded
    clauses: [W-95]

  read:
    message: 112
    doc: Read one key without a transaction.
    needs: one_request
    access: {level: read, on: route, as: exact, calls: [get, view]}
    audit: none
    sessionless: true
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The keyspace.}
      - {name: key, type: bytes, bound: kv_key_bytes_max, doc: The key.}
    reply:
      - {name: row, type: row, presence: flag, doc: Of a key that is present.}
      - {name: expires_at, type: u64, format: unix_ms, presence: tail, default: 0, doc: "When the key expires, or 0 if it does not."}
      - {name: files, type: list<file>, format: files, bound: attachment_list_max, needs: transfer, presence: tail_flag, doc: "The large value and the attachment."}
    read_only: true
    errors: [KV_INVALID_ROUTE, KV_UNAUTHORIZED, KV_BUSY, STORAGE_CORRUPT, ATTACHMENT_UNSUPPORTED]
    envelope: coded
    clauses: [K-40, K-42, K-44]

  write:
    message: 113
    doc: Put, insert or delete one key without a transaction.
    needs: one_request
    access: {level: write, on: route, as: exact, calls: [put, insert, delete]}
    audit: none
    sessionless: true
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The keyspace.}
      - {name: key, type: bytes, bound: kv_key_bytes_max, doc: The key.}
      - {name: value, type: bytes, bound: record_value_max, doc: "The value, within kv_value_bytes_max. It is empty for a delete."}
      - {name: verb, type: verb, doc: What to do.}
      - {name: sync, type: bool, doc: Reply after the fsync.}
      - {name: wait, type: u32, unit: ms, max: writer_wait_ms_max, above: clamp, doc: How long to wait for the keyspace.}
      - {name: ttl, type: u64, unit: ms, min: 1, max: kv_ttl_ms_max, presence: flag, doc: How long the key lives. Not for a delete.}
      - {name: if_version, type: u64, presence: flag, doc: "The version that the key must have, or 0 if it must be absent. Not for an insert."}
      - {name: files, type: list<file>, format: files, bound: attachment_list_max, needs: transfer, presence: tail_flag, doc: "The large value and the attachment."}
      - {name: holder, type: uuid, role: opaque, needs: kv_updates, presence: tail_flag, doc: "Put only if this holder holds the key, and keep the hold. Not with a ttl or a version."}
    reply:
      - {name: version, type: u64, doc: "The key's new version, or 0 after a delete."}
    parks: true
    errors: [KV_INVALID_ROUTE, KV_UNAUTHORIZED, KV_BUSY, KV_ISOLATION_CONFLICT, KV_KEY_EXISTS, KV_VERSION_CONFLICT, KV_HOLD_LOST, KV_BACKEND_ERROR, REQUEST_CANCELLED, STORAGE_CORRUPT, ATTACHMENT_BAD_REQUEST, ATTACHMENT_NOT_FOUND]
    envelope: coded
    waits_for_writer: true
    stores: true
    clauses: [K-41, K-42, K-43, K-44, K-45, K-64]

  begin_wait:
    message: 114
    doc: "Open a read-write transaction, and wait for the keyspace if it has a writer."
    needs: one_request
    access: {level: write, on: route, as: exact, calls: [update, delete_range]}
    audit: none
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The keyspace.}
      - {name: wait, type: u32, unit: ms, max: writer_wait_ms_max, above: clamp, doc: How long to wait for the keyspace.}
    reply:
      - {name: tx, type: u64, role: capability, doc: The transaction.}
    parks: true
    errors: [KV_INVALID_ROUTE, KV_UNAUTHORIZED, KV_BUSY, KV_ISOLATION_CONFLICT, REQUEST_CANCELLED]
    envelope: coded
    waits_for_writer: true
    clauses: [K-15, K-21, K-45, K-46]

  changes:
    message: 115
    doc: "Read the keys of a prefix that have changed since a cursor, and wait if there is none."
    needs: kv_control
    access: {level: read, on: route, as: exact}
    audit: none
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The keyspace.}
      - {name: prefix, type: bytes, bound: kv_key_bytes_max, doc: What the keys start with.}
      - {name: cursor, type: bytes, role: opaque, bound: kv_cursor_bytes_max, doc: "From the previous reply, or empty for the first request."}
      - {name: wait, type: u32, unit: ms, max: kv_wait_ms_max, above: clamp, doc: How long to wait for the first change.}
      - {name: paged, type: bool, needs: kv_updates, presence: tail_flag, doc: Changes that exceed one reply may come in several.}
    reply:
      - {name: cursor, type: bytes, role: opaque, bound: kv_cursor_bytes_max, doc: For the next request.}
      - {name: reset, type: bool, doc: "The changes are not known, so scan the prefix and continue from this cursor."}
      - {name: pairs, type: list<pair>, bound: kv_changes_page_max, bytes: reply_value_max, doc: "The changed keys that are present, in key order."}
      - {name: removed, type: list<named_key>, bound: kv_changes_page_max, bytes: reply_value_max, doc: "The changed keys that are absent, in key order."}
      - {name: files, type: list<file>, format: files, bound: attachment_list_max, needs: transfer, presence: tail_flag, doc: "The large values and attachments of the pairs."}
      - {name: more, type: bool, needs: kv_updates, presence: tail_flag, doc: "Further pages follow, so this one may end within a transaction."}
    read_only: true
    parks: true
    errors: [KV_INVALID_ROUTE, KV_UNAUTHORIZED, KV_BUSY, REQUEST_CANCELLED, STORAGE_CORRUPT, ATTACHMENT_UNSUPPORTED]
    envelope: coded
    waits_for_data: true
    clauses: [K-50, K-55]

  get_many:
    message: 116
    doc: Read several keys from one snapshot.
    needs: kv_control
    access: {level: read, on: route, as: exact}
    audit: none
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The keyspace.}
      - {name: keys, type: list<named_key>, bound: kv_scan_page_max, code: KV_INVALID_ROUTE, bytes: record_value_max, doc: The keys.}
      - {name: tx, type: u64, role: capability, presence: flag, doc: "A read-only transaction, whose snapshot serves several requests."}
    reply:
      - {name: entries, type: list<found_entry>, bound: kv_scan_page_max, bytes: reply_value_max, doc: "One for each key, in the order of the request, as far as they fit."}
      - {name: files, type: list<file>, format: files, bound: attachment_list_max, needs: transfer, presence: tail_flag, doc: "The large values and attachments of the entries."}
    read_only: true
    errors: [KV_INVALID_ROUTE, KV_UNAUTHORIZED, KV_BUSY, KV_TRANSACTION_NOT_FOUND, STORAGE_CORRUPT, ATTACHMENT_UNSUPPORTED]
    envelope: coded
    clauses: [K-52]

  increment:
    message: 117
    doc: Add a number to the value of a key.
    needs: kv_control
    access: {level: write, on: route, as: exact}
    audit: none
    sessionless: true
    method:
      returns: value
      doc: >-
        Adds a number to a key, and returns the new value once it is durable. The value is a signed 64-bit integer in decimal
        text, and an absent key counts as 0. Any other value, or an overflow, fails and changes nothing.
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The keyspace.}
      - {name: key, type: bytes, bound: kv_key_bytes_max, doc: The key.}
      - {name: amount, type: i64, doc: What to add. It may be negative.}
      - {name: ttl, type: u64, unit: ms, min: 1, max: kv_ttl_ms_max, presence: flag, doc: "How long the key lives if this call creates it. An existing key keeps its expiry."}
      - {name: buffered, type: bool, presence: flag, doc: "Return before the fsync, so that a crash can lose the increment."}
      - {name: wait, type: u32, unit: ms, max: writer_wait_ms_max, above: clamp, default: 5000, presence: flag, doc: How long to wait for an open transaction of the keyspace.}
    reply:
      - {name: value, type: i64, doc: The new value.}
    parks: true
    errors: [KV_INVALID_ROUTE, KV_UNAUTHORIZED, KV_BUSY, KV_ISOLATION_CONFLICT, KV_NOT_AN_INTEGER, KV_BACKEND_ERROR, REQUEST_CANCELLED, STORAGE_CORRUPT]
    envelope: coded
    waits_for_writer: true
    stores: true
    clauses: [K-53]

  hold:
    message: 118
    doc: "Insert a held key, and wait while the key is present. It is safe to resend."
    needs: kv_control
    access: {level: write, on: route, as: exact}
    audit: none
    sessionless: true
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The keyspace.}
      - {name: key, type: bytes, bound: kv_key_bytes_max, doc: The key.}
      - {name: value, type: bytes, bound: record_value_max, doc: "The value, within kv_value_bytes_max."}
      - {name: holder, type: uuid, role: opaque, doc: A random ID of this attempt to hold the key.}
      - {name: ttl, type: u64, unit: ms, min: 1000, max: kv_hold_ms_max, doc: How long the key stays without an extension.}
      - {name: wait, type: u32, unit: ms, max: kv_wait_ms_max, above: clamp, doc: How long to wait for the key to be absent.}
    reply:
      - {name: version, type: u64, nonzero: true, doc: "The key's version, which is the fencing token."}
    idempotent: {by: [route, key, holder]}
    parks: true
    errors: [KV_INVALID_ROUTE, KV_UNAUTHORIZED, KV_BUSY, KV_KEY_EXISTS, KV_ISOLATION_CONFLICT, KV_BACKEND_ERROR, REQUEST_CANCELLED, STORAGE_CORRUPT]
    envelope: coded
    waits_for_data: true
    clauses: [K-60]

  extend:
    message: 119
    doc: Start the duration of a held key again.
    needs: kv_control
    access: {level: write, on: route, as: exact}
    audit: none
    sessionless: true
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The keyspace.}
      - {name: key, type: bytes, bound: kv_key_bytes_max, doc: The key.}
      - {name: holder, type: uuid, role: opaque, doc: As in HOLD.}
    reply: []
    idempotent: {by: [route, key, holder]}
    priority: true
    may_overtake: true
    delays_drain: false
    errors: [KV_INVALID_ROUTE, KV_UNAUTHORIZED, KV_BUSY, KV_HOLD_LOST]
    envelope: coded
    clauses: [K-61]

  release:
    message: 120
    doc: Remove a key if this holder holds it.
    needs: kv_control
    access: {level: write, on: route, as: exact}
    audit: none
    sessionless: true
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The keyspace.}
      - {name: key, type: bytes, bound: kv_key_bytes_max, doc: The key.}
      - {name: holder, type: uuid, role: opaque, doc: As in HOLD.}
      - {name: wait, type: u32, unit: ms, max: writer_wait_ms_max, above: clamp, doc: How long to wait for the keyspace.}
    reply:
      - {name: released, type: bool, doc: Whether the holder still had the key.}
    idempotent: {by: [route, key, holder]}
    parks: true
    errors: [KV_INVALID_ROUTE, KV_UNAUTHORIZED, KV_BUSY, KV_ISOLATION_CONFLICT, KV_BACKEND_ERROR, REQUEST_CANCELLED, STORAGE_CORRUPT]
    envelope: coded
    waits_for_writer: true
    clauses: [K-62]

messages:
  notify:
    message: 111
    class: push
    direction: to_client
    doc: A commit or an expiry has changed a keyspace.
    fields:
      - {name: subscription_id, type: u64, role: registration, doc: The registration that matched.}
      - {name: concrete_route, type: route, bound: route_bytes_max, doc: The keyspace.}
      - {name: mutation_count, type: u64, doc: Number of write operations or expired keys.}
    overflow: end_registration
    clauses: [K-19]

  permanent:
    message: 121
    class: push
    direction: to_client
    needs: kv_updates
    later_bytes: ignored
    doc: A key that this session held or waits for has no holder and no expiry.
    fields:
      - {name: concrete_route, type: route, bound: route_bytes_max, doc: The keyspace.}
      - {name: key, type: bytes, bound: record_value_max, doc: The key.}
    clauses: [K-65]

http:
  endpoints:
    get:
      operation: read
      doc: Returns the value and version of a key. An absent key is no error.
      reply:
        inline: [row]
        optional: [expires_at]
        require: [version]
        describe:
          row: Whether the key is present.
          version: "The version, or 0 if the key is absent. Either works as if_version."
          expires_at: "When the key expires, if it does."
    set:
      operation: write
      doc: Sets the value of a key, and returns its version once that is durable.
      request:
        fixed: {verb: put}
        defaults: {wait: 5s}
        negate: {sync: buffered}
        describe: {sync: "Reply before the fsync, so that a crash can lose the change."}
    insert:
      operation: write
      doc: Sets the value of a key that is absent.
      request:
        fixed: {verb: insert}
        hide: [if_version, holder]
        defaults: {wait: 5s}
        negate: {sync: buffered}
        describe: {sync: "Reply before the fsync, so that a crash can lose the change."}
    delete:
      operation: write
      doc: Removes a key. One that is absent counts as removed.
      request:
        fixed: {verb: remove}
        hide: [value, ttl, holder]
        defaults: {wait: 5s}
        negate: {sync: buffered}
        describe: {sync: "Reply before the fsync, so that a crash can lose the change."}
      reply: {hide: [version]}
    scan:
      operation: scan
      custom: true
      doc: Returns one page of the keys in a range. Each page is read from its own snapshot.
      request:
        hide: [tx, start_exclusive]
        rename: {limit: page_size}
        optional: [reverse]
        describe: {route: The keyspace., start: The lowest key., reverse: The same keys in descending order.}
        add:
          prefix: {type: bytes, bound: kv_key_bytes_max, doc: What the keys start with.}
          after: {type: bytes, bound: kv_key_bytes_max, doc: The member next of the previous page.}
      reply:
        hide: [has_more]
        add:
          next: {type: bytes, doc: "The last key of this page, if another page may follow."}
    hold:
      operation: hold
      custom: true
      doc: Inserts a key that stays while its holder extends it, optionally waiting for the key to be absent.
      request:
        optional: [value, holder]
        defaults: {wait: 0s}
        describe: {holder: "A random ID, with which the request is safe to send again. By default the broker chooses one."}
      reply:
        add:
          holder: {type: uuid, required: true, doc: "For kv.extend, kv.release and kv.set."}
    extend: {operation: extend, request: {describe: {holder: From kv.hold.}}}
    release: {operation: release, request: {defaults: {wait: 5s}, describe: {holder: From kv.hold.}}}
  withheld:
    - calls: [begin, begin_wait, commit, rollback, update, view, delete_range]
      doc: A transaction needs a session. Use commit.apply, or kv.set with if_version.
    - {calls: [put], doc: Use kv.set.}
    - {calls: [get_many, get_entry], doc: Use kv.get or kv.scan.}
    - {calls: [watch, watch_prefix, changes, subscribe, unsubscribe], doc: "Poll kv.get or kv.scan, or use an SDK."}
