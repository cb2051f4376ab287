# yaml-language-server: $schema=../schema/domain.schema.json
domain: schedule
number: 7
doc: Durable cron definitions whose occurrences are delivered live.
routes: schedule
mistakes: {malformed: SCHEDULE_PARSE_ERROR, route: SCHEDULE_PARSE_ERROR, denied: SCHEDULE_UNAUTHORIZED, not_accepted: SCHEDULE_BACKEND_ERROR}

enums:
  delivery_mode:
    type: u8
    closed: true
    doc: Who receives an occurrence.
    values:
      broadcast: {value: 0, doc: Every matching registration.}
      single: {value: 1, doc: One of them.}

structs:
  entry:
    doc: One definition.
    fields:
      - {name: route, type: route, bound: route_bytes_max, doc: Identity of the definition.}
      - {name: cron, type: string, bound: schedule_cron_bytes_max, code: SCHEDULE_INVALID_CRON, doc: "When it is due, in UTC."}
      - {name: mode, type: delivery_mode, code: SCHEDULE_INVALID_DELIVERY_MODE, doc: Who receives it.}
      - {name: payload, type: bytes, bound: schedule_entry_bytes_max, doc: What is delivered.}

operations:
  create:
    message: 700
    doc: Store a definition, in place of one with the same route.
    access: {level: write, on: route, as: exact}
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: Identity of the definition.}
      - {name: cron, type: string, bound: schedule_cron_bytes_max, code: SCHEDULE_INVALID_CRON, doc: "When it is due, in UTC."}
      - {name: mode, type: delivery_mode, code: SCHEDULE_INVALID_DELIVERY_MODE, doc: Who receives it.}
      - {name: payload, type: bytes, bound: schedule_entry_bytes_max, doc: What is delivered.}
    reply: []
    errors: [SCHEDULE_PARSE_ERROR, SCHEDULE_UNAUTHORIZED, SCHEDULE_BACKEND_ERROR, SCHEDULE_INVALID_CRON, SCHEDULE_INVALID_DELIVERY_MODE, SCHEDULE_LIMIT, SCHEDULE_TIMEOUT]
    envelope: plain
    clauses: [H-01, H-06, H-13]

  cancel:
    message: 701
    doc: Remove a definition. One that does not exist counts as removed.
    access: {level: write, on: route, as: exact}
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: Identity of the definition.}
    reply: []
    errors: [SCHEDULE_PARSE_ERROR, SCHEDULE_UNAUTHORIZED, SCHEDULE_BACKEND_ERROR, SCHEDULE_TIMEOUT]
    envelope: plain
    clauses: [H-02]

  list:
    message: 702
    doc: Read one page of definitions by its offset.
    access: {level: read, as: everything}
    sdk_name: list_by_offset
    request:
      - {name: offset, type: u64, presence: tail_flag, doc: How many to pass over.}
      - {name: limit, type: u64, unit: items, max: schedule_list_page_max, above: clamp, presence: tail_flag, doc: Most definitions.}
    reply:
      - {name: total, type: u64, doc: How many there are.}
      - {name: entries, type: list<entry>, form: flagged, bound: schedule_list_page_max, bytes: reply_value_max, doc: The definitions.}
    read_only: true
    errors: [SCHEDULE_PARSE_ERROR, SCHEDULE_UNAUTHORIZED, SCHEDULE_BACKEND_ERROR]
    envelope: coded
    clauses: [H-04]

  subscribe:
    message: 703
    doc: Receive the occurrences whose routes match.
    access: {level: read, on: selector, as: contained}
    mistakes: {malformed: SCHEDULE_INVALID_SUBSCRIPTION_PATTERN, route: SCHEDULE_INVALID_SUBSCRIPTION_PATTERN}
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: "Original text, which is the identity of the registration."}
    reply:
      - {name: form, type: u8, const: 1, doc: Always 1.}
      - {name: subscription_id, type: u64, role: registration, nonzero: true, doc: The registration.}
    idempotent: {by: [session, selector]}
    registers: notify
    errors: [SCHEDULE_INVALID_SUBSCRIPTION_PATTERN, SCHEDULE_SUBSCRIPTION_LIMIT, SCHEDULE_UNAUTHORIZED, SCHEDULE_BACKEND_ERROR]
    envelope: plain
    clauses: [W-91, W-93]

  unsubscribe:
    message: 704
    doc: End a registration of this session. One that does not exist counts as ended.
    access: {level: read, on: selector, as: contained}
    mistakes: {malformed: SCHEDULE_INVALID_SUBSCRIPTION_PATTERN, route: SCHEDULE_INVALID_SUBSCRIPTION_PATTERN}
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: Text of the registration.}
    reply: []
    idempotent: {by: [session, selector]}
    errors: [SCHEDULE_INVALID_SUBSCRIPTION_PATTERN, SCHEDULE_UNAUTHORIZED, SCHEDULE_BACKEND_ERROR]
    envelope: plain
    clauses: [W-95]

  create_batch:
    message: 706
    doc: Store several definitions, all or none. Access is needed to every route.
    access: {level: write}
    sdk_name: create_many
    checked_by_handler: true
    request:
      - {name: entries, type: list<entry>, bound: schedule_batch_max, bytes: record_value_max, doc: The definitions.}
    reply: []
    errors: [SCHEDULE_PARSE_ERROR, SCHEDULE_UNAUTHORIZED, SCHEDULE_BACKEND_ERROR, SCHEDULE_INVALID_CRON, SCHEDULE_INVALID_DELIVERY_MODE, SCHEDULE_LIMIT, SCHEDULE_TIMEOUT]
    envelope: plain
    clauses: [H-03]

  list_v2:
    message: 707
    doc: Read one page of definitions behind another.
    access: {level: read, as: everything}
    sdk_name: list
    request:
      - {name: continuation, type: string, bound: schedule_cursor_bytes_max, presence: flag, doc: Of the page before.}
      - {name: limit, type: u64, unit: items, max: schedule_list_page_max, above: clamp, presence: flag, doc: Most definitions.}
    reply:
      - {name: version, type: u8, const: 1, doc: Always 1.}
      - {name: has_more, type: bool, doc: Whether a further definition exists.}
      - {name: continuation, type: string, bound: schedule_cursor_bytes_max, presence: flag, doc: For the next page.}
      - {name: entries, type: list<entry>, form: flagged, bound: schedule_list_page_max, bytes: reply_value_max, doc: The definitions.}
    read_only: true
    errors: [SCHEDULE_PARSE_ERROR, SCHEDULE_UNAUTHORIZED, SCHEDULE_BACKEND_ERROR]
    envelope: coded
    clauses: [H-05]

messages:
  notify:
    message: 705
    class: push
    direction: to_client
    doc: One occurrence.
    fields:
      - {name: subscription_id, type: u64, role: registration, doc: The registration that matched.}
      - {name: concrete_route, type: route, bound: route_bytes_max, doc: The definition.}
      - {name: payload, type: bytes, bound: record_value_max, doc: Its payload.}
    overflow: count
    clauses: [H-08, H-09]
