# yaml-language-server: $schema=../schema/domain.schema.json
domain: stream
number: 6
doc: Durable append-only logs that are read by resource, area or realm, or as a whole.
routes: stream
mistakes: {malformed: STREAM_INVALID_SELECTOR, route: STREAM_INVALID_SELECTOR, denied: STREAM_UNAUTHORIZED, not_accepted: STREAM_BUSY}

enums:
  skip_reason:
    type: u8
    closed: false
    doc: Why offsets are left out.
    values:
      unspecified: {value: 0, doc: No reason is given.}
      server_filter: {value: 1, doc: The filter of the request.}
      permission: {value: 2, doc: Never sent.}
      projection: {value: 3, doc: Never sent.}

structs:
  entry:
    doc: One record.
    fields:
      - {name: resource_offset, type: u64, doc: Offset in its resource.}
      - {name: area_offset, type: u64, presence: flag, doc: Offset in its area.}
      - {name: realm_offset, type: u64, presence: flag, doc: Offset in its realm.}
      - {name: body, type: bytes, bound: record_value_max, doc: The body.}
      - {name: metadata, type: bytes, bound: record_value_max, presence: flag, doc: The metadata.}
      - {name: created_at, type: u64, format: unix_ms, doc: Time of its commit.}
  page_item:
    doc: One item of a page.
    fields:
      - {name: concrete_route, type: route, bound: route_bytes_max, doc: The resource.}
      - {name: content, type: item_content, doc: What is there.}
  page:
    doc: One page.
    fields:
      - {name: items, type: list<page_item>, bound: stream_read_items_max, bytes: record_value_max, doc: Its items.}
      - {name: last_resource, type: u64, doc: Offset of the last examined record in its resource.}
      - {name: last_area, type: u64, presence: flag, doc: The same in its area.}
      - {name: last_realm, type: u64, presence: flag, doc: The same in its realm.}
      - {name: has_more, type: bool, doc: Whether more may remain.}
  global_entry:
    doc: One record of the global scope.
    fields:
      - {name: resource_offset, type: u64, doc: Offset in its resource.}
      - {name: area_offset, type: u64, presence: flag, doc: Offset in its area.}
      - {name: realm_offset, type: u64, presence: flag, doc: Offset in its realm.}
      - {name: global_offset, type: u64, presence: flag, doc: Offset in its family.}
      - {name: body, type: bytes, bound: record_value_max, doc: The body.}
      - {name: metadata, type: bytes, bound: record_value_max, presence: flag, doc: The metadata.}
      - {name: created_at, type: u64, format: unix_ms, doc: Time of its commit.}
  global_page_item:
    doc: One item of a page of the global scope.
    fields:
      - {name: concrete_route, type: route, bound: route_bytes_max, doc: The resource.}
      - {name: content, type: global_item_content, doc: What is there.}
  global_page:
    doc: One page of the global scope.
    fields:
      - {name: items, type: list<global_page_item>, bound: stream_read_items_max, bytes: record_value_max, doc: Its items.}
      - {name: last_resource, type: u64, doc: Offset of the last examined record in its resource.}
      - {name: last_area, type: u64, presence: flag, doc: The same in its area.}
      - {name: last_realm, type: u64, presence: flag, doc: The same in its realm.}
      - {name: last_global, type: u64, presence: flag, doc: The same in its family.}
      - {name: has_more, type: bool, doc: Whether more may remain.}
      - {name: fingerprint, type: u64, role: opaque, presence: flag, doc: For the next page.}
      - {name: watermark, type: u64, presence: flag, doc: Offset at which the read ends.}
  metadata:
    doc: What is known of a resource.
    fields:
      - {name: first, type: u64, presence: flag, doc: Offset of the oldest record that is kept.}
      - {name: last, type: u64, presence: flag, doc: "Offset of the latest record, also when it is gone."}
      - {name: record_count, type: u64, doc: Records that are kept.}
      - {name: max_batch_events, type: u64, doc: Most records of a commit.}
      - {name: max_batch_bytes, type: u64, doc: Most bytes of a commit.}
      - {name: ttl_seconds, type: u64, presence: flag, doc: Age at which records are removed.}
      - {name: area_watermark, type: u64, doc: Offset behind the last readable one of its area.}
      - {name: realm_watermark, type: u64, doc: The same of its realm.}
  conditions:
    doc: The content of the filter of READ.
    fields:
      - {name: version, type: u8, const: 0, doc: Always 0.}
      - {name: marker, type: u8, const: 241, doc: Always 241.}
      - {name: clauses, type: list<condition>, bound: stream_filter_clauses_max, bytes: stream_filter_bytes_max, doc: All of them hold.}
  choice:
    doc: One discriminator.
    fields:
      - {name: text, type: string, bound: stream_discriminator_bytes_max, doc: The text.}

unions:
  item_content:
    tag: u8
    doc: What an item holds.
    variants:
      stored:
        value: 0
        doc: A record.
        fields:
          - {name: entry, type: entry, doc: The record.}
      skipped:
        value: 1
        doc: One offset that is left out.
        fields:
          - {name: offset, type: u64, doc: The offset.}
          - {name: reason, type: skip_reason, doc: Why.}
      skipped_range:
        value: 2
        doc: Consecutive offsets that are left out.
        fields:
          - {name: first, type: u64, doc: The first offset.}
          - {name: last, type: u64, doc: The last offset.}
          - {name: reason, type: skip_reason, doc: Why.}
  global_item_content:
    tag: u8
    doc: What an item holds.
    variants:
      stored:
        value: 0
        doc: A record.
        fields:
          - {name: entry, type: global_entry, doc: The record.}
      skipped:
        value: 1
        doc: One offset that is left out.
        fields:
          - {name: offset, type: u64, doc: The offset.}
          - {name: reason, type: skip_reason, doc: Why.}
      skipped_range:
        value: 2
        doc: Consecutive offsets that are left out.
        fields:
          - {name: first, type: u64, doc: The first offset.}
          - {name: last, type: u64, doc: The last offset.}
          - {name: reason, type: skip_reason, doc: Why.}
  condition:
    tag: u8
    doc: One condition on the discriminator.
    variants:
      same:
        value: 0
        doc: It equals the text.
        fields:
          - {name: text, type: string, bound: stream_discriminator_bytes_max, doc: The text.}
      different:
        value: 1
        doc: It does not equal the text.
        fields:
          - {name: text, type: string, bound: stream_discriminator_bytes_max, doc: The text.}
      starts_with:
        value: 2
        doc: It starts with the text.
        fields:
          - {name: text, type: string, bound: stream_discriminator_bytes_max, doc: The text.}
      any_of:
        value: 3
        doc: It equals one of the texts.
        fields:
          - {name: choices, type: list<choice>, bound: stream_filter_values_max, bytes: stream_filter_bytes_max, doc: The texts.}

operations:
  begin:
    message: 600
    doc: Open an append session on one resource.
    access: {level: write, on: route, as: exact}
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The resource.}
      - {name: ingest_metadata, type: bytes, bound: stream_ingest_metadata_max, presence: flag, doc: Ignored.}
    reply:
      - {name: append_session, type: u64, role: capability, doc: The append session.}
      - {name: data, type: bytes, bound: reply_value_max, doc: "In a negotiated session the next offset as u64, else empty."}
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STREAM_SESSION_ALREADY_ACTIVE]
    envelope: stream
    clauses: [S-10, S-19, S-35]

  append:
    message: 601
    doc: Add a record to an append session. Its route counts for stream_record_bytes_max.
    access: {level: session}
    request:
      - {name: append_session, type: u64, role: capability, doc: The append session.}
      - {name: expected_offset, type: u64, doc: The next offset of the resource.}
      - {name: body, type: bytes, bound: record_value_max, doc: The body.}
      - {name: metadata, type: bytes, bound: record_value_max, presence: flag, doc: The metadata.}
      - {name: discriminator, type: string, bound: stream_discriminator_bytes_max, code: STREAM_INVALID_SELECTOR, presence: flag, doc: What filters look at.}
    reply:
      - {name: size, type: u32, const: 8, doc: Always 8.}
      - {name: assigned_offset, type: u64, doc: Offset of the record.}
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_SESSION_NOT_FOUND, STREAM_CONCURRENCY_CONFLICT, STREAM_RECORD_TOO_LARGE]
    envelope: stream
    clauses: [S-11, S-12, S-13, S-36]

  commit:
    message: 602
    doc: End an append session and store its records.
    access: {level: session}
    request:
      - {name: append_session, type: u64, role: capability, doc: The append session.}
      - {name: sync, type: bool, doc: Answer after the flush.}
    reply:
      - {name: data, type: bytes, bound: reply_value_max, doc: Sent empty.}
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_SESSION_NOT_FOUND, STREAM_BACKEND_ERROR]
    envelope: stream
    clauses: [S-14, S-17]

  rollback:
    message: 603
    doc: End an append session and drop its records.
    access: {level: session}
    request:
      - {name: append_session, type: u64, role: capability, doc: The append session.}
    reply: []
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_SESSION_NOT_FOUND]
    envelope: stream
    clauses: [S-15]

  read:
    message: 604
    doc: Read one page of the logs that match.
    access: {level: read, on: selector, as: contained}
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: Which logs.}
      - {name: from_offset, type: u64, doc: First offset to examine.}
      - {name: limit, type: u64, unit: items, max: stream_read_items_max, above: clamp, doc: Most items.}
      - {name: max_bytes, type: u64, unit: bytes, presence: flag, doc: Most bytes of the items.}
      - {name: filter, type: bytes, holds: conditions, bound: stream_filter_bytes_max, code: STREAM_FILTER_INVALID_PAYLOAD, presence: flag, doc: "Conditions, whose mistakes have codes of their own."}
      - {name: fingerprint, type: u64, role: opaque, presence: tail_flag, doc: Of the page before.}
      - {name: watermark, type: u64, presence: tail_flag, doc: Of the page before.}
    reply:
      - {name: version, type: u8, const: 0, doc: Always 0.}
      - {name: page, type: page, length: u32, bound: record_value_max, doc: The page.}
    other_reply:
      name: read_global
      doc: READ with a selector whose realm is a wildcard.
      fields:
        - {name: version, type: u8, const: 0, doc: Always 0.}
        - {name: page, type: global_page, length: u32, bound: record_value_max, doc: The page.}
    read_only: true
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STREAM_INVALID_READ_BOUND, STREAM_FILTER_UNSUPPORTED_VERSION, STREAM_FILTER_INVALID_PAYLOAD]
    envelope: coded
    clauses: [S-20, S-21, S-32, S-33]

  last:
    message: 605
    doc: Read the latest record of a resource.
    access: {level: read, on: route, as: contained}
    request:
      - {name: route, type: selector, bound: route_bytes_max, doc: The resource.}
    reply:
      - {name: entry, type: entry, presence: tail, doc: "The record, when there is one."}
    read_only: true
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED]
    envelope: stream
    clauses: [S-40, S-41]

  get_metadata:
    message: 606
    doc: Describe a resource.
    access: {level: read, on: route, as: contained}
    sdk_name: info
    request:
      - {name: route, type: selector, bound: route_bytes_max, doc: The resource.}
    reply:
      - {name: metadata, type: metadata, presence: tail, doc: Absent for an unknown resource.}
    read_only: true
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED]
    envelope: stream
    clauses: [S-40, S-41, S-42]

  subscribe:
    message: 607
    doc: Receive hints of commits whose routes match.
    access: {level: read, on: selector, as: contained}
    mistakes: {malformed: STREAM_INVALID_SELECTOR, route: STREAM_INVALID_SELECTOR}
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: "Original text, which is the identity of the registration."}
    reply:
      - {name: form, type: u8, const: 1, doc: Always 1.}
      - {name: subscription_id, type: u64, role: registration, nonzero: true, doc: The registration.}
    idempotent: {by: [session, selector]}
    registers: notify
    errors: [STREAM_INVALID_SELECTOR, STREAM_SUBSCRIPTION_LIMIT, STREAM_UNAUTHORIZED, STREAM_BUSY]
    envelope: stream
    clauses: [W-91, W-93]

  unsubscribe:
    message: 608
    doc: End a registration of this session. One that does not exist counts as ended.
    access: {level: read, on: selector, as: contained}
    mistakes: {malformed: STREAM_INVALID_SELECTOR, route: STREAM_INVALID_SELECTOR}
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: Text of the registration.}
    reply: []
    idempotent: {by: [session, selector]}
    errors: [STREAM_INVALID_SELECTOR, STREAM_UNAUTHORIZED, STREAM_BUSY]
    envelope: stream
    clauses: [W-95]

messages:
  notify:
    message: 609
    class: push
    direction: to_client
    doc: Records have become readable.
    fields:
      - {name: subscription_id, type: u64, role: registration, doc: The registration that matched.}
      - {name: concrete_route, type: route, bound: route_bytes_max, doc: The resource.}
      - {name: json, type: string, format: json, bound: stream_notify_bytes_max, doc: Their offsets.}
    overflow: end_registration
    clauses: [S-50, S-51]
