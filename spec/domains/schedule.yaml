# yaml-language-server: $schema=../schema/domain.schema.json
domain: schedule
number: 7
doc: Durable cron definitions whose occurrences become queue messages or are delivered live.
routes: schedule
mistakes: {malformed: SCHEDULE_PARSE_ERROR, route: SCHEDULE_PARSE_ERROR, denied: SCHEDULE_UNAUTHORIZED, not_accepted: SCHEDULE_BACKEND_ERROR}

enums:
  delivery_mode:
    type: u8
    closed: true
    doc: Who receives an occurrence.
    values:
      broadcast: {value: 0, doc: Every matching registration.}
      single: {value: 1, doc: Each occurrence goes to only one of the matching subscribers.}
  missed_policy:
    type: u8
    closed: true
    doc: Which occurrences get a job after downtime or a full queue. The others count as missed.
    values:
      once: {value: 0, doc: Only the latest.}
      all: {value: 1, doc: "The latest ones up to the broker's schedule_catch_up_max, oldest first."}
      skip: {value: 2, doc: "Only the latest, if it is less than a minute old."}

structs:
  entry:
    doc: One definition.
    method: {optional: [payload, mode], as_bool: [mode], frozen: true}
    fields:
      - {name: route, type: route, bound: route_bytes_max, doc: "The identity of the definition, such as schedule://acme/ops/report/run."}
      - {name: cron, type: string, bound: schedule_cron_bytes_max, code: SCHEDULE_INVALID_CRON, doc: "When it is due: minute, hour, day, month and weekday. It is read in UTC unless it starts with a prefix such as CRON_TZ=Europe/Berlin. @every 5s is an interval."}
      - {name: mode, type: delivery_mode, code: SCHEDULE_INVALID_DELIVERY_MODE, doc: Who receives it.}
      - {name: payload, type: bytes, bound: schedule_entry_bytes_max, doc: The body of every occurrence.}
  info:
    doc: A definition with its options and its state.
    fields:
      - {name: route, type: route, bound: route_bytes_max, doc: The identity of the definition.}
      - {name: cron, type: string, bound: schedule_cron_bytes_max, doc: "The cron expression, including any time zone prefix."}
      - {name: payload, type: bytes, bound: schedule_entry_bytes_max, doc: The body of every occurrence.}
      - {name: time_zone, type: string, bound: schedule_cron_bytes_max, doc: The zone in which the expression is read.}
      - {name: single, type: bool, doc: Whether each occurrence goes to only one subscriber.}
      - {name: queue, type: string, bound: route_bytes_max, presence: flag, doc: "The queue that gets the jobs, if there is one."}
      - {name: missed, type: missed_policy, presence: flag, doc: "The policy after downtime, if there is a queue."}
      - {name: misses, type: u64, doc: "With a queue, how many occurrences got no job. Without one, how many no subscriber took since the broker started."}
      - {name: next_at, type: u64, format: unix_ms, doc: When it is next due.}
      - {name: max_attempts, type: u32, min: 1, needs: job_control, presence: flag, doc: After this many failed attempts a job becomes a dead letter.}
      - {name: expires_after, type: u64, unit: ms, min: 1, max: queue_keep_ms_max, needs: job_control, presence: flag, doc: How long after it was sent a job becomes a dead letter instead of being delivered.}
      - {include: job_options}

# The options of formats 1 to 13 have fixed positions in their row. Every later field is a line here.
stored_fields:
  stored_options:
    doc: The fields of a definition's row of options from data format 14 on.
    fields: [{include: job_options, from_format: 14}]

operations:
  create:
    message: 700
    method:
      takes: entry
      options: none
      doc: >-
        Stores a definition for live subscribers, replacing any with the same route. It fails if that one has a queue.
        The broker validates the cron expression.
    doc: Store a definition, in place of one with the same route.
    access: {level: write, on: route, as: exact}
    audit: {event: definition, route: route, shows: {cron: cron}}
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: Identity of the definition.}
      - {name: cron, type: string, bound: schedule_cron_bytes_max, code: SCHEDULE_INVALID_CRON, doc: When it is due.}
      - {name: mode, type: delivery_mode, code: SCHEDULE_INVALID_DELIVERY_MODE, doc: Who receives it.}
      - {name: payload, type: bytes, bound: schedule_entry_bytes_max, doc: What is delivered.}
    reply: []
    errors: [SCHEDULE_PARSE_ERROR, SCHEDULE_UNAUTHORIZED, SCHEDULE_BACKEND_ERROR, SCHEDULE_INVALID_CRON, SCHEDULE_INVALID_DELIVERY_MODE, SCHEDULE_LIMIT, SCHEDULE_TIMEOUT, SCHEDULE_INVALID_TARGET]
    envelope: plain
    clauses: [H-01, H-06, H-13]

  cancel:
    message: 701
    method:
      options: none
      doc: Removes a definition. Cancelling one that does not exist succeeds.
    doc: Remove a definition. One that does not exist counts as removed.
    access: {level: write, on: route, as: exact}
    audit: {event: deletion, route: route}
    sessionless: true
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
    audit: none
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
    audit: none
    mistakes: {malformed: SCHEDULE_INVALID_SUBSCRIPTION_PATTERN, route: SCHEDULE_INVALID_SUBSCRIPTION_PATTERN}
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: "The pattern; its exact string identifies the registration."}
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
    doc: Remove a registration of this session. Removing an unknown one succeeds.
    access: {level: read, on: selector, as: contained}
    audit: none
    mistakes: {malformed: SCHEDULE_INVALID_SUBSCRIPTION_PATTERN, route: SCHEDULE_INVALID_SUBSCRIPTION_PATTERN}
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: The pattern string that was subscribed.}
    reply: []
    idempotent: {by: [session, selector]}
    errors: [SCHEDULE_INVALID_SUBSCRIPTION_PATTERN, SCHEDULE_UNAUTHORIZED, SCHEDULE_BACKEND_ERROR]
    envelope: plain
    clauses: [W-95]

  create_batch:
    message: 706
    doc: Store several definitions, all or none. Access is needed to every route.
    access: {level: write}
    audit: {event: definition, when: for each entry}
    sdk_name: create_many
    method:
      options: none
      doc: Stores one or more definitions with distinct routes, all or none.
    checked_by_handler: true
    request:
      - {name: entries, type: list<entry>, bound: schedule_batch_max, bytes: record_value_max, doc: The definitions.}
    reply: []
    errors: [SCHEDULE_PARSE_ERROR, SCHEDULE_UNAUTHORIZED, SCHEDULE_BACKEND_ERROR, SCHEDULE_INVALID_CRON, SCHEDULE_INVALID_DELIVERY_MODE, SCHEDULE_LIMIT, SCHEDULE_TIMEOUT, SCHEDULE_INVALID_TARGET]
    envelope: plain
    clauses: [H-03]

  list_v2:
    message: 707
    doc: Read one page of definitions.
    access: {level: read, as: everything}
    audit: none
    sdk_name: list
    method:
      options: none
      doc: Yields every definition, ordered by route. It needs read access to schedule://**.
    paged: {by: continuation, items: entries, next: continuation, more: has_more, size: limit}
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

  define:
    message: 708
    needs: schedule_jobs
    doc: Store a definition with its options, in place of any with the same route.
    access:
      level: write
      on: route
      as: exact
      also:
        - {level: send, scheme: queue, of: the queue, optional: true}
        - {level: write, scheme: queue, of: the queue, optional: true, with: replace}
    audit: {event: definition, route: route, shows: {cron: cron, queue: queue}}
    sessionless: true
    method:
      result: schedule_receipt
      options: define_options
      doc: >-
        Stores a definition, replacing any with the same route. With a queue, each occurrence becomes one message in
        that queue or counts as missed, even across crashes. The message has the payload as its body, and the headers
        fitz-schedule (the route) and fitz-due (the due time, in RFC 3339). Without a queue, occurrences go to live
        subscribers at most once. Defining a schedule again with the same times loses and repeats nothing. The options of
        a job need a queue. With unique, an occurrence counts as missed while the job of an earlier one is unfinished.
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: "The identity of the definition, such as schedule://acme/ops/report/run."}
      - {name: cron, type: string, bound: schedule_cron_bytes_max, code: SCHEDULE_INVALID_CRON, doc: "When it is due, as in a crontab: 0 9 * * MON-FRI, or @daily. @every 5s is an interval, from 1 s."}
      - {name: payload, type: bytes, bound: record_value_max, doc: "The body of every occurrence. Together with route, cron and queue it must fit schedule_entry_bytes_max."}
      - {name: queue, type: string, bound: route_bytes_max, presence: flag, doc: "The queue that gets a job for each occurrence, instead of the subscribers. It needs send access to that queue."}
      - {name: missed, type: missed_policy, code: SCHEDULE_INVALID_TARGET, presence: flag, doc: "Which occurrences get a job after downtime or a full queue. It needs a queue, and the default is once."}
      - {name: time_zone, type: string, bound: schedule_cron_bytes_max, code: SCHEDULE_INVALID_CRON, presence: flag, doc: "An IANA name such as Europe/Berlin, which the broker adds to the expression as a CRON_TZ prefix. The default is UTC."}
      - {name: single, type: bool, presence: flag, doc: Whether each occurrence goes to only one of the matching subscribers. It cannot be combined with a queue.}
      - {name: max_attempts, type: u32, min: 1, needs: job_control, presence: tail_flag, doc: After this many failed attempts a job becomes a dead letter.}
      - {name: expires_after, type: u64, unit: ms, min: 1, max: queue_keep_ms_max, needs: job_control, presence: tail_flag, doc: How long after it was sent a job becomes a dead letter instead of being delivered.}
      - {include: job_options}
    reply:
      - {name: next_at, type: u64, format: unix_ms, doc: When the schedule is next due.}
      - {name: warning, type: string, bound: schedule_cron_bytes_max, doc: "What is probably not meant in an expression that the route already stores, such as a step larger than its range. A new such expression is rejected."}
    errors: [SCHEDULE_PARSE_ERROR, SCHEDULE_UNAUTHORIZED, SCHEDULE_BACKEND_ERROR, SCHEDULE_INVALID_CRON, SCHEDULE_INVALID_TARGET, SCHEDULE_LIMIT, SCHEDULE_TIMEOUT]
    envelope: coded
    clauses: [H-14, H-15, H-16, H-17, H-21]

  describe:
    message: 709
    needs: schedule_jobs
    doc: Read one page of definitions with their options and state.
    access: {level: read, as: everything}
    audit: none
    sessionless: true
    method:
      options: describe_options
      doc: >-
        Yields every definition with its queue, time zone, misses and next due time, ordered by route. It needs read
        access to schedule://**.
    paged: {by: after, items: schedules, next: next}
    request:
      - {name: after, type: string, bound: route_bytes_max, presence: flag, doc: Start after this route.}
    reply:
      - {name: next, type: string, bound: route_bytes_max, presence: flag, doc: "The last route of this page, if another page follows."}
      - {name: schedules, type: list<info>, bound: schedule_list_page_max, bytes: reply_value_max, doc: The definitions.}
    read_only: true
    errors: [SCHEDULE_PARSE_ERROR, SCHEDULE_UNAUTHORIZED, SCHEDULE_BACKEND_ERROR]
    envelope: coded
    clauses: [H-18]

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

  due:
    message: 710
    class: push
    direction: to_client
    needs: schedule_jobs
    doc: One occurrence with its due time; replaces notify in sessions that ask for schedule_jobs.
    fields:
      - {name: subscription_id, type: u64, role: registration, doc: The registration that matched.}
      - {name: concrete_route, type: route, bound: route_bytes_max, doc: The definition.}
      - {name: due_at, type: u64, format: unix_ms, doc: The time for which it fires.}
      - {name: payload, type: bytes, bound: record_value_max, doc: Its payload.}
    overflow: count
    clauses: [H-19]

http:
  closed_enums: [missed_policy]
  endpoints:
    define: {operation: define, request: {optional: [payload]}}
  withheld:
    - {calls: [create, create_batch, create_many], doc: Use schedule.define.}
    - {calls: [list, list_v2, list_by_offset], doc: Use schedule.describe.}
    - {calls: [subscribe, unsubscribe], doc: "Use schedule.define with a queue, and then queue.receive."}
