# yaml-language-server: $schema=../schema/domain.schema.json
domain: notice
number: 5
doc: Live fan-out, at most once, without storage.
routes: notice
mistakes: {malformed: NOTICE_INVALID_PATTERN, route: NOTICE_INVALID_PATTERN, denied: NOTICE_UNAUTHORIZED, not_accepted: NOTICE_BUSY}

operations:
  publish:
    message: 500
    doc: Send a notice to every registration that matches its route now.
    mistakes: {malformed: NOTICE_INVALID_ROUTE, route: NOTICE_INVALID_ROUTE}
    access: {level: write, on: route, as: exact}
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: Concrete route of the notice.}
      - {name: body, type: bytes, bound: notice_body_max, code: NOTICE_INVALID_ROUTE, doc: Content of the notice.}
    reply: none
    errors: [NOTICE_INVALID_ROUTE, NOTICE_UNAUTHORIZED, NOTICE_BUSY]
    envelope: coded
    clauses: [N-01, N-04, N-05, N-07, N-11]

  subscribe:
    message: 501
    doc: Receive the notices whose routes match.
    access: {level: read, on: pattern, as: contained}
    request:
      - {name: pattern, type: selector, bound: route_bytes_max, doc: "Original text, which is the identity of the registration."}
    reply:
      - {name: form, type: u8, const: 1, doc: Always 1.}
      - {name: subscription_id, type: u64, role: registration, nonzero: true, doc: The registration.}
    errors: [NOTICE_INVALID_PATTERN, NOTICE_SUBSCRIPTION_LIMIT, NOTICE_UNAUTHORIZED, NOTICE_BUSY]
    idempotent: {by: [session, pattern]}
    registers: notify
    envelope: coded
    clauses: [N-06, W-91]

  unsubscribe:
    message: 502
    doc: End a registration of this session. One that does not exist counts as ended.
    access: {level: session}
    request:
      - {name: subscription_id, type: u64, role: registration, doc: "The registration; 0 ends none and is a barrier."}
    reply: []
    errors: [NOTICE_INVALID_PATTERN, NOTICE_BUSY]
    idempotent: {by: [session, subscription_id]}
    envelope: coded
    clauses: [N-09, N-10, W-95]

  unsubscribe_all:
    message: 503
    doc: End every registration of this session.
    access: {level: session}
    request: []
    reply: []
    errors: [NOTICE_INVALID_PATTERN, NOTICE_BUSY]
    idempotent: {by: [session]}
    envelope: coded
    clauses: [N-10, W-95]

messages:
  notify:
    message: 504
    class: push
    direction: to_client
    doc: One notice.
    fields:
      - {name: subscription_id, type: u64, role: registration, doc: The registration that matched.}
      - {name: concrete_route, type: route, bound: route_bytes_max, doc: Concrete route of the notice.}
      - {name: body, type: bytes, bound: record_value_max, doc: Content of the notice.}
    overflow: count
    clauses: [N-02, N-08]

  lost:
    message: 580
    class: push
    direction: to_client
    needs: lifecycle
    doc: Notices of a registration found no room. The registration stays.
    fields:
      - {name: subscription_id, type: u64, role: registration, doc: The registration.}
      - {name: count, type: u64, doc: Number of notices that are missing at this place.}
    overflow: count
    clauses: [N-16]
