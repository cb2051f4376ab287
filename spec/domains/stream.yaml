# yaml-language-server: $schema=../schema/domain.schema.json
domain: stream
number: 6
doc: Durable append-only logs that are read by resource, area or realm, or as a whole.
routes: stream
mistakes: {malformed: STREAM_INVALID_SELECTOR, route: STREAM_INVALID_SELECTOR, denied: STREAM_UNAUTHORIZED, not_accepted: STREAM_BUSY}

field_sets:
  consumer_definition:
    doc: What a consumer reads and how it feeds its queue.
    fields:
      - {name: queue, type: string, bound: route_bytes_max, doc: "The route of the queue, which also names the consumer."}
      - {name: selector, type: selector, bound: route_bytes_max, doc: The streams.}
      - {name: order, type: consumer_order, default: stream, presence: flag, doc: "Whether the jobs of each stream run one at a time, in order."}
      - {name: types, type: list<string>, bound: stream_filter_values_max, bytes: stream_filter_bytes_max, presence: flag, doc: Only records whose type is one of these make a job.}
      - {name: except_types, type: list<string>, bound: stream_filter_clauses_max, bytes: stream_filter_bytes_max, presence: flag, doc: Records whose type is one of these make no job.}
      - {name: type_prefix, type: string, bound: stream_discriminator_bytes_max, presence: flag, doc: Only records whose type starts with this make a job.}
      - {name: window, type: u32, min: 1, max: stream_consumer_window_max, default: 10000, presence: flag, doc: The consumer stops reading while its queue has this many unfinished jobs.}
  consumer_start:
    doc: Where a consumer reads next.
    fields:
      - {name: start, type: consumer_start, default: first, presence: flag, doc: "Whether to begin with the oldest record that is kept, or after the latest one."}
      - {name: since, type: u64, format: unix_ms, presence: flag, doc: "Begin with the first record that was stored at or after this time, instead of start."}

enums:
  consumer_order:
    type: u8
    closed: true
    doc: In which order a consumer's jobs run.
    values:
      stream: {value: 0, doc: "Each stream is a group, so its jobs run one at a time and in order."}
      none: {value: 1, doc: Any number of jobs run at once.}
  consumer_start:
    type: u8
    closed: true
    doc: Where a consumer begins.
    values:
      first: {value: 0, doc: At the oldest record that is kept.}
      end: {value: 1, doc: After the latest record.}
  consumer_state:
    type: u8
    closed: true
    doc: Whether a consumer reads, or why it has stopped.
    values:
      reading: {value: 0, doc: It makes a job of each new record.}
      window_full: {value: 1, doc: Its queue has as many unfinished jobs or bytes as its window allows.}
      queue_full: {value: 2, doc: "The disk is full, or its queue or its tenant's quota is and leaves it only a small window."}
      corrupt: {value: 3, doc: The next record cannot be read. Seek past it.}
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
      - {name: global_offset, type: u64, presence: flag, doc: Offset in its tenant.}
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
      - {name: last_global, type: u64, presence: flag, doc: The same in its tenant.}
      - {name: has_more, type: bool, doc: Whether more may remain.}
      - {name: fingerprint, type: u64, role: opaque, presence: flag, doc: For the next page.}
      - {name: watermark, type: u64, presence: flag, doc: Offset at which the read ends.}
  metadata:
    doc: A resource's metadata.
    fields:
      - {name: first, type: u64, presence: flag, doc: Offset of the oldest record that is kept.}
      - {name: last, type: u64, presence: flag, doc: "Offset of the latest record, also when it is gone."}
      - {name: record_count, type: u64, doc: Records that are kept.}
      - {name: max_batch_events, type: u64, doc: Most records of a commit.}
      - {name: max_batch_bytes, type: u64, doc: Most bytes of a commit.}
      - {name: ttl_seconds, type: u64, presence: flag, doc: Age at which records are removed.}
      - {name: area_watermark, type: u64, doc: The area's last readable offset plus one.}
      - {name: realm_watermark, type: u64, doc: The same of its realm.}
  conditions:
    doc: A READ filter.
    fields:
      - {name: version, type: u8, const: 0, doc: Always 0.}
      - {name: marker, type: u8, const: 241, doc: Always 241.}
      - {name: clauses, type: list<condition>, bound: stream_filter_clauses_max, bytes: stream_filter_bytes_max, doc: All of them hold.}
  header:
    doc: One header of a record.
    method: {map: true}
    fields:
      - {name: key, type: string, bound: queue_header_name_bytes_max, code: STREAM_RECORD_TOO_LARGE, doc: The name.}
      - {name: value, type: string, bound: stream_headers_bytes_max, doc: The value.}
  choice:
    doc: One discriminator.
    fields:
      - {name: text, type: string, bound: stream_discriminator_bytes_max, doc: The string to compare with.}
  new_record:
    doc: One record to append.
    fields:
      - {name: body, type: bytes, bound: record_value_max, doc: The body.}
      - {name: metadata, type: bytes, bound: record_value_max, doc: "The metadata, or nothing."}
      - {name: discriminator, type: string, bound: stream_discriminator_bytes_max, doc: "What filters look at, or nothing."}
      - {name: headers, type: list<header>, bound: stream_headers_max, bytes: stream_headers_bytes_max, needs: stream_control, presence: flag, doc: Strings that readers and consumers get with the record.}
  fetched_record:
    doc: One record with all its offsets.
    fields:
      - {name: concrete_route, type: route, bound: route_bytes_max, doc: The resource.}
      - {name: resource_offset, type: u64, doc: Offset in its resource.}
      - {name: area_offset, type: u64, doc: Offset in its area.}
      - {name: realm_offset, type: u64, doc: Offset in its realm.}
      - {name: global_offset, type: u64, presence: flag, doc: "Offset in its tenant, if the scope is global."}
      - {name: created_at, type: u64, format: unix_ms, doc: Time of its commit.}
      - {name: body, type: bytes, bound: record_value_max, doc: The body.}
      - {name: metadata, type: bytes, bound: record_value_max, doc: "The metadata, or nothing."}
      - {name: discriminator, type: string, bound: stream_discriminator_bytes_max, needs: stream_control, presence: flag, doc: "Its type, if it has one."}
      - {name: headers, type: list<header>, bound: stream_headers_max, bytes: stream_headers_bytes_max, needs: stream_control, presence: flag, doc: "Its headers, if it has any."}
  file:
    doc: A payload that travels in blocks and belongs to an item of this message.
    fields: [{include: file}]

unions:
  item_content:
    tag: u8
    doc: An item's content.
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
    doc: An item's content.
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
        doc: The discriminator equals the string.
        fields:
          - {name: text, type: string, bound: stream_discriminator_bytes_max, doc: The string to compare with.}
      different:
        value: 1
        doc: The discriminator does not equal the string.
        fields:
          - {name: text, type: string, bound: stream_discriminator_bytes_max, doc: The string to compare with.}
      starts_with:
        value: 2
        doc: The discriminator starts with the string.
        fields:
          - {name: text, type: string, bound: stream_discriminator_bytes_max, doc: The string to compare with.}
      any_of:
        value: 3
        doc: The discriminator equals one of the strings.
        fields:
          - {name: choices, type: list<choice>, bound: stream_filter_values_max, bytes: stream_filter_bytes_max, doc: The strings to compare with.}

operations:
  begin:
    message: 600
    doc: Open an append session on one resource.
    access: {level: write, on: route, as: exact}
    audit: none
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The resource.}
      - {name: ingest_metadata, type: bytes, bound: stream_ingest_metadata_max, presence: flag, doc: Ignored.}
    reply:
      - {name: append_session, type: u64, role: capability, doc: The append session.}
      - {name: data, type: bytes, bound: reply_value_max, doc: "In a negotiated session the next offset as u64, else empty."}
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STREAM_SESSION_ALREADY_ACTIVE, STORAGE_CORRUPT]
    envelope: stream
    clauses: [S-10, S-19, S-35]

  append:
    message: 601
    doc: Add a record to an append session. Its route counts for stream_record_bytes_max.
    access: {level: session}
    audit: none
    request:
      - {name: append_session, type: u64, role: capability, doc: The append session.}
      - {name: expected_offset, type: u64, doc: The next offset of the resource.}
      - {name: body, type: bytes, bound: record_value_max, doc: The body.}
      - {name: metadata, type: bytes, bound: record_value_max, presence: flag, doc: The metadata.}
      - {name: discriminator, type: string, bound: stream_discriminator_bytes_max, code: STREAM_INVALID_SELECTOR, presence: flag, doc: What filters look at.}
      - {name: files, type: list<file>, format: files, bound: attachment_list_max, needs: transfer, presence: tail_flag, doc: "Its large body and its attachment."}
      - {name: headers, type: list<header>, bound: stream_headers_max, bytes: stream_headers_bytes_max, needs: stream_control, presence: tail_flag, doc: Strings that readers and consumers get with the record.}
    reply:
      - {name: size, type: u32, const: 8, doc: Always 8.}
      - {name: assigned_offset, type: u64, doc: Offset of the record.}
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_SESSION_NOT_FOUND, STREAM_CONCURRENCY_CONFLICT, STREAM_RECORD_TOO_LARGE, ATTACHMENT_BAD_REQUEST, ATTACHMENT_NOT_FOUND]
    envelope: stream
    clauses: [S-11, S-12, S-13, S-36]

  commit:
    message: 602
    doc: Commit an append session's records.
    access: {level: session}
    audit: none
    request:
      - {name: append_session, type: u64, role: capability, doc: The append session.}
      - {name: sync, type: bool, doc: Reply after the fsync.}
    reply:
      - {name: data, type: bytes, bound: reply_value_max, doc: Sent empty.}
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_SESSION_NOT_FOUND, STREAM_BACKEND_ERROR]
    envelope: stream
    stores: true
    clauses: [S-14, S-17]

  rollback:
    message: 603
    doc: Discard an append session's records.
    access: {level: session}
    audit: none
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
    audit: none
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: Which logs.}
      - {name: from_offset, type: u64, doc: First offset to examine.}
      - {name: limit, type: u64, unit: items, max: stream_read_items_max, above: clamp, doc: Most items.}
      - {name: max_bytes, type: u64, unit: bytes, presence: flag, doc: Most bytes of the items.}
      - {name: filter, type: bytes, holds: conditions, bound: stream_filter_bytes_max, code: STREAM_FILTER_INVALID_PAYLOAD, presence: flag, doc: "The record filter. A malformed one has its own error codes."}
      - {name: fingerprint, type: u64, role: opaque, presence: tail_flag, doc: Of the page before.}
      - {name: watermark, type: u64, presence: tail_flag, doc: Of the page before.}
    reply:
      - {name: version, type: u8, const: 0, doc: Always 0.}
      - {name: page, type: page, length: u32, bound: record_value_max, doc: The page.}
      - {name: files, type: list<file>, format: files, bound: attachment_list_max, needs: transfer, presence: tail_flag, doc: "The large bodies and attachments of the page's items."}
    other_reply:
      name: read_global
      doc: READ with a selector whose realm is a wildcard.
      fields:
        - {name: version, type: u8, const: 0, doc: Always 0.}
        - {name: page, type: global_page, length: u32, bound: record_value_max, doc: The page.}
        - {name: files, type: list<file>, format: files, bound: attachment_list_max, needs: transfer, presence: tail_flag, doc: "The large bodies and attachments of the page's items."}
    read_only: true
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STREAM_INVALID_READ_BOUND, STREAM_FILTER_UNSUPPORTED_VERSION, STREAM_FILTER_INVALID_PAYLOAD, STORAGE_CORRUPT, ATTACHMENT_UNSUPPORTED]
    envelope: coded
    clauses: [S-20, S-21, S-32, S-33]

  last:
    message: 605
    doc: Read the latest record of a resource.
    access: {level: read, on: route, as: contained}
    audit: none
    sessionless: true
    request:
      - {name: route, type: selector, bound: route_bytes_max, doc: The resource.}
    reply:
      - {name: entry, type: entry, presence: tail, doc: "The record, when there is one."}
      - {name: files, type: list<file>, format: files, bound: attachment_list_max, needs: transfer, presence: tail_flag, doc: "Its large body and its attachment."}
      - {name: discriminator, type: string, bound: stream_discriminator_bytes_max, needs: stream_control, presence: tail_flag, doc: "Its type, if it has one."}
      - {name: headers, type: list<header>, bound: stream_headers_max, bytes: stream_headers_bytes_max, needs: stream_control, presence: tail_flag, doc: "Its headers, if it has any."}
    read_only: true
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STORAGE_CORRUPT, ATTACHMENT_UNSUPPORTED]
    envelope: stream
    clauses: [S-40, S-41]

  get_metadata:
    message: 606
    doc: Describe a resource.
    access: {level: read, on: route, as: contained}
    audit: none
    sessionless: true
    sdk_name: info
    request:
      - {name: route, type: selector, bound: route_bytes_max, doc: The resource.}
    reply:
      - {name: metadata, type: metadata, presence: tail, doc: Absent for an unknown resource.}
    read_only: true
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STORAGE_CORRUPT]
    envelope: stream
    clauses: [S-40, S-41, S-42]

  subscribe:
    message: 607
    doc: Subscribe to commit notifications for matching routes.
    access: {level: read, on: selector, as: contained}
    audit: none
    mistakes: {malformed: STREAM_INVALID_SELECTOR, route: STREAM_INVALID_SELECTOR}
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: "The pattern; its exact string identifies the registration."}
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
    doc: Remove a registration of this session. Removing an unknown one succeeds.
    access: {level: read, on: selector, as: contained}
    audit: none
    mistakes: {malformed: STREAM_INVALID_SELECTOR, route: STREAM_INVALID_SELECTOR}
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: The pattern string that was subscribed.}
    reply: []
    idempotent: {by: [session, selector]}
    errors: [STREAM_INVALID_SELECTOR, STREAM_UNAUTHORIZED, STREAM_BUSY]
    envelope: stream
    clauses: [W-95]

  append_batch:
    message: 610
    doc: "Append records to one resource, all or none, without an append session."
    needs: one_request
    access: {level: write, on: route, as: exact, calls: [append]}
    audit: none
    sessionless: true
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The resource.}
      - {name: records, type: list<new_record>, bound: stream_append_records_max, code: STREAM_RECORD_TOO_LARGE, bytes: record_value_max, doc: "The records. With none, nothing is stored."}
      - {name: expected_offset, type: u64, presence: flag, doc: What the next offset of the resource must be.}
      - {name: sync, type: bool, doc: Reply after the fsync.}
      - {name: wait, type: u32, unit: ms, max: writer_wait_ms_max, above: clamp, doc: How long to wait for an open append session to end.}
      - {name: files, type: list<file>, format: files, bound: attachment_list_max, needs: transfer, presence: tail_flag, doc: "The large bodies and attachments of the records."}
    reply:
      - {name: first_offset, type: u64, doc: "Offset of the first record, or the next offset if there is none."}
    parks: true
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STREAM_SESSION_ALREADY_ACTIVE, STREAM_CONCURRENCY_CONFLICT, STREAM_RECORD_TOO_LARGE, STREAM_BACKEND_ERROR, REQUEST_CANCELLED, STORAGE_CORRUPT, ATTACHMENT_BAD_REQUEST, ATTACHMENT_NOT_FOUND]
    envelope: coded
    waits_for_writer: true
    stores: true
    clauses: [S-70, S-71, S-72]

  fetch:
    message: 611
    doc: "Read one page of the logs that match, and wait if there is nothing to read."
    needs: one_request
    access: {level: read, on: selector, as: contained, calls: [follow]}
    audit: none
    sessionless: true
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: Which logs.}
      - {name: position, type: u64, doc: "First offset to examine, in the selector's scope."}
      - {name: until, type: u64, presence: flag, doc: First offset not to examine.}
      - {name: limit, type: u32, unit: items, min: 1, max: stream_read_items_max, above: clamp, doc: Most records.}
      - {name: filter, type: bytes, holds: conditions, bound: stream_filter_bytes_max, code: STREAM_FILTER_INVALID_PAYLOAD, presence: flag, doc: The record filter.}
      - {name: wait, type: u32, unit: ms, max: stream_fetch_wait_ms_max, above: clamp, doc: How long to wait for the first record.}
      - {name: data_id, type: u64, role: opaque, presence: flag, doc: The identity of the data that the position belongs to.}
      - {name: known_end, type: u64, doc: "An end that the scope is known to have reached, or 0."}
      - {name: fail_on_removed, type: bool, doc: Whether removed offsets are an error.}
    reply:
      - {name: data_id, type: u64, role: opaque, nonzero: true, doc: The identity of the broker's data.}
      - {name: next, type: u64, doc: The position after everything that was examined.}
      - {name: end, type: u64, doc: The position after the scope's last readable record.}
      - {name: removed, type: u64, doc: How many of the offsets before next were removed by retention or deletion.}
      - {name: records, type: list<fetched_record>, bound: stream_read_items_max, bytes: reply_value_max, doc: The records.}
      - {name: files, type: list<file>, format: files, bound: attachment_list_max, needs: transfer, presence: tail_flag, doc: "The large bodies and attachments of the records."}
    read_only: true
    parks: true
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STREAM_FILTER_UNSUPPORTED_VERSION, STREAM_FILTER_INVALID_PAYLOAD, STREAM_LOG_REPLACED, STREAM_RECORDS_REMOVED, REQUEST_CANCELLED, STORAGE_CORRUPT, ATTACHMENT_UNSUPPORTED]
    envelope: coded
    waits_for_data: true
    clauses: [S-73, S-74, S-75, S-79]

  delete:
    message: 612
    doc: Remove a resource with all its records.
    needs: one_request
    access: {level: all, on: route, as: exact}
    audit: {event: deletion, route: route}
    sessionless: true
    method:
      doc: >-
        Deletes a stream with all its records, and returns once that is durable. It needs a permission that ends in #*. An
        unknown stream counts as deleted. A stream that is created again continues at its old offset.
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The stream.}
    reply: []
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STREAM_SESSION_ALREADY_ACTIVE, STREAM_BACKEND_ERROR, STORAGE_CORRUPT]
    envelope: coded
    clauses: [S-76]

  begin_wait:
    message: 613
    doc: "Open an append session, and wait for the resource if it has one."
    needs: one_request
    access: {level: write, on: route, as: exact}
    audit: none
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The resource.}
      - {name: wait, type: u32, unit: ms, max: writer_wait_ms_max, above: clamp, doc: How long to wait for the resource.}
    reply:
      - {name: append_session, type: u64, role: capability, doc: The append session.}
      - {name: next_offset, type: u64, doc: The next offset of the resource.}
    parks: true
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STREAM_SESSION_ALREADY_ACTIVE, REQUEST_CANCELLED, STORAGE_CORRUPT]
    envelope: coded
    waits_for_writer: true
    clauses: [S-10, S-19, S-72]

  locate:
    message: 614
    doc: "Find the position of the end, or of a time."
    needs: one_request
    access: {level: read, on: selector, as: contained}
    audit: none
    sessionless: true
    method:
      result: stream_location
      options: locate_options
      doc: >-
        Returns the position after the last record of the streams that match a selector, or the position of a time. A
        reader of the same selector can start there.
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: The streams.}
      - {name: since, type: u64, format: unix_ms, presence: flag, doc: Find the first record that was stored at or after this time.}
    reply:
      - {name: position, type: u64, doc: Where to start reading.}
      - {name: data_id, type: u64, role: opaque, nonzero: true, doc: "The identity of the broker's data, which a restore changes. The position is valid only with it."}
    read_only: true
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STORAGE_CORRUPT]
    envelope: coded
    clauses: [S-78, S-79]

  create_consumer:
    message: 615
    doc: Store a consumer, which feeds a queue from the streams that match.
    needs: stream_control
    access:
      level: read
      on: selector
      as: contained
      calls: [consume]
      also:
        - {level: consume, scheme: queue, of: the queue}
        - {level: send, scheme: queue, of: the queue, unless: existing}
    audit: {event: definition, when: if it creates the consumer or adds types}
    sessionless: true
    method:
      doc: >-
        Creates a consumer, which makes one job in the queue for each record of the streams, and returns once that is durable.
        Creating it again succeeds and changes nothing, unless its selector, filter or order differ. For a rolling deploy,
        types may be a superset of the consumer's, which adds the new ones and needs send access, or a subset, which changes
        nothing. It needs read access to
        the streams and consume access to the queue, and send access too unless the consumer exists.
    request:
      - {include: consumer_definition}
      - {include: consumer_start}
    reply: []
    idempotent: {by: [queue]}
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STREAM_CONSUMER_CONFLICT, STREAM_INVALID_SETTING, STREAM_FILTER_INVALID_PAYLOAD, STREAM_BACKEND_ERROR, STORAGE_CORRUPT]
    envelope: coded
    clauses: [S-90]

  update_consumer:
    message: 616
    doc: "Replace the definition of a consumer, and keep its position."
    needs: stream_control
    access:
      level: read
      on: selector
      as: contained
      also:
        - {level: write, scheme: queue, of: the queue}
    audit: {event: policy_change, route: queue, shows: {selector: selector}}
    sessionless: true
    method:
      doc: >-
        Replaces the selector, filter, order and window of a consumer. An option that is left out returns to its default. The
        position and the existing jobs stay, so the new selector must count offsets in the same stream, area, realm or tenant.
    request:
      - {include: consumer_definition}
    reply: []
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STREAM_CONSUMER_NOT_FOUND, STREAM_INVALID_SETTING, STREAM_FILTER_INVALID_PAYLOAD, STREAM_BACKEND_ERROR]
    envelope: coded
    clauses: [S-91]

  seek_consumer:
    message: 617
    doc: Move the position of a consumer.
    needs: stream_control
    access:
      level: session
      also:
        - {level: write, scheme: queue, of: the queue}
        - {level: read, scheme: stream, of: the consumer's streams}
    audit: {event: policy_change, route: queue}
    sessionless: true
    checked_by_handler: true
    method:
      returns: position
      doc: >-
        Moves a consumer to the first record, the end, a time or a position, and returns its new position. Existing jobs stay,
        and records that are read again make new jobs. It needs read access to the streams and write access to the queue.
    request:
      - {name: queue, type: string, bound: route_bytes_max, doc: "The route of the queue, which also names the consumer."}
      - {include: consumer_start}
      - {name: position, type: u64, presence: flag, doc: "Continue at this offset of the selector's scope, instead of start or since."}
    reply:
      - {name: position, type: u64, doc: The first offset that it will examine.}
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STREAM_CONSUMER_NOT_FOUND, STREAM_INVALID_SETTING, STREAM_BACKEND_ERROR, STORAGE_CORRUPT]
    envelope: coded
    clauses: [S-91]

  delete_consumer:
    message: 618
    doc: Remove a consumer.
    needs: stream_control
    access:
      level: session
      also:
        - {level: write, scheme: queue, of: the queue}
    audit: {event: deletion, route: queue}
    sessionless: true
    checked_by_handler: true
    method:
      returns: deleted
      doc: >-
        Deletes a consumer with its position, and returns whether it existed. Its queue and jobs stay. It needs write access to
        the queue.
    request:
      - {name: queue, type: string, bound: route_bytes_max, doc: "The route of the queue, which also names the consumer."}
    reply:
      - {name: deleted, type: bool, doc: Whether the queue had a consumer.}
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STREAM_INVALID_SETTING, STREAM_BACKEND_ERROR]
    envelope: coded
    clauses: [S-91]

  consumer_info:
    message: 619
    doc: Read the definition and the lag of a consumer.
    needs: stream_control
    access:
      level: session
      also:
        - {level: read, scheme: queue, of: the queue}
    audit: none
    sessionless: true
    checked_by_handler: true
    method:
      result: stream_consumer_info
      doc: Returns the definition, position and lag of a consumer, and why it has stopped reading. It needs read access to the queue.
    request:
      - {name: queue, type: string, bound: route_bytes_max, doc: "The route of the queue, which also names the consumer."}
    reply:
      - {name: selector, type: string, bound: route_bytes_max, doc: The streams.}
      - {name: order, type: consumer_order, doc: Whether the jobs of each stream run in order.}
      - {name: types, type: list<string>, bound: stream_filter_values_max, bytes: stream_filter_bytes_max, doc: "The types that make a job, or none for all."}
      - {name: except_types, type: list<string>, bound: stream_filter_clauses_max, bytes: stream_filter_bytes_max, doc: The types that make no job.}
      - {name: type_prefix, type: string, bound: stream_discriminator_bytes_max, doc: What a type must start with.}
      - {name: window, type: u32, doc: The most unfinished jobs.}
      - {name: state, type: consumer_state, doc: "Whether it reads, or why it has stopped."}
      - {name: position, type: u64, doc: The first offset of the selector's scope that it has not examined.}
      - {name: unread, type: u64, doc: "Offsets that it has not examined, or has passed. This is an upper bound of its records, because some may not match."}
      - {name: unfinished, type: u64, doc: Unfinished jobs of its queue.}
      - {name: lag, type: u64, doc: The sum of unread and unfinished.}
      - {name: removed, type: u64, doc: Offsets that retention or deletion removed before it read them.}
      - {name: passed_streams, type: u32, needs: consumer_watch, presence: tail_flag, doc: "Streams that have their share of the window, so that it passes their records and catches up later."}
      - {name: passed_offsets, type: u64, needs: consumer_watch, presence: tail_flag, doc: The part of unread that belongs to those streams.}
      - {name: furthest_passed, type: string, bound: route_bytes_max, needs: consumer_watch, presence: tail_flag, doc: The route of the stream with the most passed offsets.}
    read_only: true
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STREAM_CONSUMER_NOT_FOUND, STREAM_INVALID_SETTING, STORAGE_CORRUPT]
    envelope: coded
    clauses: [S-94]

  set_retention:
    message: 620
    doc: Change the limits of a stream's retention that are given.
    needs: stream_control
    access: {level: all, on: route, as: exact}
    audit: {event: policy_change, route: route, only_with_settings: true}
    sessionless: true
    method:
      result: stream_retention
      doc: >-
        Sets how long and how much a stream keeps, and returns the limits that apply once that is durable. Older records are
        deleted for good. A limit that is left out stays, and zero returns it to the operator's rule. A limit above that rule
        is rejected. It needs the permission #*.
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The stream. It need not exist.}
      - {name: max_age, type: u64, unit: s, max: stream_retention_age_secs_max, nullable: true, presence: flag, doc: The age at which a record is removed.}
      - {name: max_bytes, type: u64, unit: bytes, nullable: true, presence: flag, doc: The size above which the oldest records are removed.}
    reply:
      - {name: max_age, type: u64, unit: s, doc: "The age at which a record is removed, or 0 for no limit."}
      - {name: max_bytes, type: u64, unit: bytes, doc: "The size above which the oldest records are removed, or 0 for no limit."}
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STREAM_INVALID_SETTING, STREAM_BACKEND_ERROR, STORAGE_CORRUPT]
    envelope: coded
    clauses: [S-82]

  watch_consumer:
    message: 621
    doc: "Wait until a consumer is deleted, and create it again if the broker has other data."
    needs: consumer_watch
    access:
      level: read
      on: selector
      as: contained
      also:
        - {level: consume, scheme: queue, of: the queue}
        - {level: send, scheme: queue, of: the queue, unless: existing}
    audit: {event: definition, when: if it creates the consumer}
    method:
      returns: receipt
      doc: >-
        Waits while a consumer exists, and returns a receipt for the next call. It fails with stream.consumer_not_found once
        the consumer is deleted. If the broker's data was replaced since the receipt, as by a restore, it creates the consumer
        again and returns at once. Consuming a stream does this automatically. It needs the same access as creating the consumer.
    request:
      - {include: consumer_definition}
      - {include: consumer_start}
      - {name: wait, type: u64, unit: s, max: stream_consumer_wait_secs_max, above: clamp, doc: How long to wait.}
      - {name: receipt, type: bytes, bound: stream_consumer_receipt_bytes_max, presence: flag, doc: "What the previous call returned. Without it, the call returns at once."}
    reply:
      - {name: receipt, type: bytes, bound: stream_consumer_receipt_bytes_max, doc: Names the data in which the consumer exists.}
    idempotent: {by: [queue]}
    parks: true
    waits_for_data: true
    errors: [STREAM_INVALID_SELECTOR, STREAM_BUSY, STREAM_UNAUTHORIZED, STREAM_CONSUMER_NOT_FOUND, STREAM_CONSUMER_CONFLICT, STREAM_INVALID_SETTING, STREAM_FILTER_INVALID_PAYLOAD, STREAM_BACKEND_ERROR, REQUEST_CANCELLED, STORAGE_CORRUPT]
    envelope: coded
    clauses: [S-96]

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

http:
  rename: {concrete_route: route, discriminator: type}
  closed_enums: [consumer_order, consumer_state]
  endpoints:
    append:
      operation: append_batch
      custom: true
      doc: Appends records to one stream, all or none, and returns once they are durable. Apart from bodies above 32 KiB, they share 64 KiB; commit.apply takes more.
      request:
        optional: [records.metadata, records.discriminator]
        defaults: {wait: 5s}
        negate: {sync: buffered}
        describe: {sync: "Reply before the fsync, so that a crash can lose the records."}
    read:
      operation: fetch
      custom: true
      doc: >-
        Returns one page of the streams that match, optionally waiting for the first record. Continue with the
        reply's cursor. A request with a position gets stream.records_removed at a record that was removed, and
        stream.log_replaced beyond the end or with a cursor from before a restore. One without a position begins with
        the records that exist.
      request:
        rename: {position: from, limit: page_size}
        optional: [position, known_end, fail_on_removed]
        defaults: {limit: 1000, wait: 0s}
        hide: [filter]
        describe: {fail_on_removed: "Removed records are an error even without a position."}
        add:
          cursor: {type: string, doc: "The cursor of an earlier reply for the same selector, in place of from and data_id. An empty one is no position."}
          skip_removed: {type: bool, doc: "Pass over removed records, and count them in removed."}
          types: {type: strings, bound: stream_filter_values_max, doc: Only records with one of these types.}
          except_types: {type: strings, bound: stream_filter_clauses_max, doc: Only records with none of these types.}
          type_prefix: {type: string, bound: stream_discriminator_bytes_max, doc: Only records whose type starts with this.}
      reply:
        add:
          cursor: {type: string, required: true, doc: "The position after this page, with the identity of the data. Store it, and pass it to the next request."}
    last: {operation: last, reply: {inline: [entry], describe: {entry: Whether the stream has a record.}}}
    info: {operation: get_metadata, reply: {inline: [metadata], describe: {metadata: Whether the stream exists.}}}
    follow:
      streams: events
      doc: >-
        Follows streams. The event record has a record, as from stream.read, removed has a count, and error ends the
        response. The header Last-Event-ID resumes after an event.
      request:
        add:
          selector: {type: selector, required: true, doc: The streams.}
          from: {type: long, doc: "First offset to examine, in the selector's scope."}
          cursor: {type: string, doc: "A cursor from stream.read or an SDK, in place of from."}
          skip_removed: {type: bool, doc: "Pass over removed records. Otherwise a follower with a position ends with the error stream.records_removed."}
          last_event_id: {type: string, doc: "Stands for the header Last-Event-ID, which a new EventSource cannot set. The header overrides it."}
          inline: {type: bool, doc: "Sends a large body within its record, up to http_body_bytes_max."}
  withheld:
    - {calls: [begin, begin_wait, commit, rollback, writer], doc: An append session needs a connection. Use stream.append.}
    - {calls: [subscribe, unsubscribe], doc: Use stream.follow.}
    - {calls: [consume, watch_consumer], doc: "Use stream.create_consumer, and then queue.receive."}
