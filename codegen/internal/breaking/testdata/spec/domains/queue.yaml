# yaml-language-server: $schema=../schema/domain.schema.json
domain: queue
number: 2
doc: Durable work queues that deliver at least once.
routes: queue
mistakes: {malformed: QUEUE_BAD_REQUEST, route: QUEUE_BAD_REQUEST, denied: QUEUE_UNAUTHORIZED, not_accepted: QUEUE_FULL}

structs:
  reserved_message:
    doc: One message and the right to complete it.
    fields:
      - {name: message_id, type: u64, role: opaque, doc: The message.}
      - {name: token, type: u64, role: capability, doc: The reservation.}
      - {name: body, type: bytes, bound: record_value_max, doc: What was enqueued.}
  routed_message:
    doc: A reserved message with its queue.
    fields:
      - {name: concrete_route, type: route, bound: route_bytes_max, doc: The queue.}
      - {name: message_id, type: u64, role: opaque, doc: The message.}
      - {name: token, type: u64, role: capability, doc: The reservation.}
      - {name: body, type: bytes, bound: record_value_max, doc: What was enqueued.}

operations:
  enqueue:
    message: 200
    doc: Store one message.
    access: {level: write, on: route, as: exact}
    sdk_name: send
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The queue.}
      - {name: body, type: bytes, bound: queue_body_max, doc: The message.}
      - {name: delay, type: u64, unit: s, max: queue_delay_secs_max, presence: tail_flag, doc: Time until it is ready.}
    reply:
      - {name: message_id, type: u64, role: opaque, doc: The message.}
    errors: [QUEUE_BAD_REQUEST, QUEUE_UNAUTHORIZED, QUEUE_FULL, QUEUE_BACKEND_ERROR]
    envelope: coded
    clauses: [Q-01, Q-02, Q-03, Q-16, Q-17]

  reserve:
    message: 202
    doc: Take messages for a time, or wait for them.
    access: {level: write, on: selector, as: contained}
    sdk_name: receive
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: The queues.}
      - {name: reservation, type: u64, unit: s, min: 1, max: queue_reservation_secs_max, doc: Time from now until the reservation expires.}
      - {name: batch, type: u32, unit: items, max: queue_batch_max, presence: flag, doc: "Most messages; absent or 0 means 1."}
      - {name: wait, type: u64, unit: s, max: queue_wait_secs_max, above: clamp, presence: flag, doc: How long to wait for the first.}
    reply:
      - {name: messages, type: list<reserved_message>, bound: queue_batch_max, bytes: reply_value_max, doc: The messages.}
    other_reply:
      name: reserve_routed
      doc: RESERVE with a selector whose text has a wildcard.
      fields:
        - {name: messages, type: list<routed_message>, bound: queue_batch_max, bytes: reply_value_max, doc: The messages.}
    parks: true
    errors: [QUEUE_BAD_REQUEST, QUEUE_UNAUTHORIZED, QUEUE_FULL, REQUEST_CANCELLED]
    envelope: coded
    clauses: [Q-04, Q-05, Q-06, Q-13]

  extend:
    message: 203
    doc: Replace the expiry of a reservation.
    access: {level: write, on: route, as: exact}
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The queue.}
      - {name: message_id, type: u64, role: opaque, doc: The message.}
      - {name: token, type: u64, role: capability, doc: The reservation.}
      - {name: reservation, type: u64, unit: s, min: 1, max: queue_reservation_secs_max, doc: Time from now until the reservation expires.}
    reply: []
    errors: [QUEUE_BAD_REQUEST, QUEUE_UNAUTHORIZED, QUEUE_FULL, QUEUE_INVALID_TOKEN, QUEUE_INFLIGHT_EXPIRED, QUEUE_MESSAGE_NOT_FOUND, QUEUE_NOT_FOUND]
    envelope: plain
    clauses: [Q-09, Q-21]

  complete:
    message: 204
    doc: Remove a reserved message.
    access: {level: write, on: route, as: exact}
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The queue.}
      - {name: message_id, type: u64, role: opaque, doc: The message.}
      - {name: token, type: u64, role: capability, doc: The reservation.}
    reply: []
    errors: [QUEUE_BAD_REQUEST, QUEUE_UNAUTHORIZED, QUEUE_FULL, QUEUE_INVALID_TOKEN, QUEUE_INFLIGHT_EXPIRED, QUEUE_MESSAGE_NOT_FOUND, QUEUE_NOT_FOUND, QUEUE_BACKEND_ERROR]
    envelope: plain
    clauses: [Q-08, Q-17, Q-21]

  subscribe:
    message: 207
    doc: Receive hints of queues whose routes match.
    access: {level: read, on: pattern, as: contained}
    mistakes: {malformed: QUEUE_INVALID_SUBSCRIPTION_PATTERN, route: QUEUE_INVALID_SUBSCRIPTION_PATTERN}
    request:
      - {name: pattern, type: selector, bound: route_bytes_max, doc: "Original text, which is the identity of the registration."}
    reply:
      - {name: form, type: u8, const: 1, doc: Always 1.}
      - {name: subscription_id, type: u64, role: registration, nonzero: true, doc: The registration.}
    idempotent: {by: [session, pattern]}
    registers: notify
    errors: [QUEUE_INVALID_SUBSCRIPTION_PATTERN, QUEUE_SUBSCRIPTION_LIMIT, QUEUE_UNAUTHORIZED, QUEUE_FULL]
    envelope: plain
    clauses: [W-91, W-93]

  unsubscribe:
    message: 208
    doc: End a registration of this session. One that does not exist counts as ended.
    access: {level: read, on: pattern, as: contained}
    mistakes: {malformed: QUEUE_INVALID_SUBSCRIPTION_PATTERN, route: QUEUE_INVALID_SUBSCRIPTION_PATTERN}
    request:
      - {name: pattern, type: selector, bound: route_bytes_max, doc: Text of the registration.}
    reply: []
    idempotent: {by: [session, pattern]}
    errors: [QUEUE_INVALID_SUBSCRIPTION_PATTERN, QUEUE_UNAUTHORIZED, QUEUE_FULL]
    envelope: plain
    clauses: [W-95]

messages:
  notify:
    message: 209
    class: push
    direction: to_client
    doc: A message has become ready.
    fields:
      - {name: subscription_id, type: u64, role: registration, doc: The registration that matched.}
      - {name: concrete_route, type: route, bound: route_bytes_max, doc: The queue.}
      - {name: ready, type: u64, doc: Messages that can be reserved.}
      - {name: delayed, type: u64, doc: Messages whose delay is not over.}
      - {name: inflight, type: u64, doc: Messages that are reserved.}
    overflow: end_registration
    clauses: [Q-19]
