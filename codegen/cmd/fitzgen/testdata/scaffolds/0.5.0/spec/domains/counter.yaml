# yaml-language-server: $schema=../schema/domain.schema.json
domain: counter
number: 200
doc: A number for each route, in the broker's memory.
handler: broker/counter
client: {doc: Reads and changes numbers in the broker's memory. A restart of the broker resets them to 0.}
routes: counter
mistakes: {malformed: COUNTER_BAD_REQUEST, route: COUNTER_BAD_REQUEST, denied: COUNTER_UNAUTHORIZED, not_accepted: COUNTER_BUSY}

operations:
  get:
    message: 20000
    sessionless: true
    doc: Read the value of a route.
    needs: counter
    method: {returns: value, doc: Returns the value of a route. A route that was never set has the value 0.}
    access: {level: read, on: route, as: exact}
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The route.}
    reply:
      - {name: value, type: i64, doc: Its value.}
    errors: [COUNTER_BAD_REQUEST, COUNTER_UNAUTHORIZED, COUNTER_BUSY]
    read_only: true
    envelope: coded
    clauses: [COUNTER-01]

  put:
    message: 20001
    sessionless: true
    doc: Set the value of a route.
    needs: counter
    method: {doc: Sets the value of a route and notifies its subscribers.}
    access: {level: write, on: route, as: exact}
    request:
      - {name: route, type: route, bound: route_bytes_max, doc: The route.}
      - {name: value, type: i64, doc: The new value. 0 frees the route's memory.}
    reply: []
    errors: [COUNTER_BAD_REQUEST, COUNTER_UNAUTHORIZED, COUNTER_BUSY, COUNTER_FULL]
    envelope: coded
    clauses: [COUNTER-01, COUNTER-02]

  subscribe:
    message: 20002
    doc: Receive the changes of matching routes.
    needs: counter
    method: {result: counter_change, doc: Yields each new value of the routes that match a selector.}
    access: {level: read, on: selector, as: contained}
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: The routes.}
    reply:
      - {name: subscription_id, type: u64, role: registration, nonzero: true, doc: The registration.}
    errors: [COUNTER_BAD_REQUEST, COUNTER_UNAUTHORIZED, COUNTER_BUSY, COUNTER_SUBSCRIPTION_LIMIT]
    idempotent: {by: [session, selector]}
    registers: notify
    envelope: coded
    clauses: [COUNTER-02, W-91]

  unsubscribe:
    message: 20003
    doc: Remove a registration. Removing an unknown one succeeds.
    needs: counter
    access: {level: read, on: selector, as: contained}
    request:
      - {name: selector, type: selector, bound: route_bytes_max, doc: The selector of the registration.}
    reply: []
    errors: [COUNTER_BAD_REQUEST, COUNTER_UNAUTHORIZED, COUNTER_BUSY]
    idempotent: {by: [session, selector]}
    envelope: coded
    clauses: [W-95]

messages:
  notify:
    message: 20050
    class: push
    direction: to_client
    needs: counter
    doc: A route has a new value.
    fields:
      - {name: subscription_id, type: u64, role: registration, doc: The registration that matched.}
      - {name: concrete_route, type: route, bound: route_bytes_max, doc: The route.}
      - {name: value, type: i64, doc: Its new value.}
    overflow: end_registration
    clauses: [COUNTER-02]

# The domain's rows of wire.yaml, routes.yaml, errors.yaml, bounds.yaml, metrics.yaml and clauses.yaml.
declares:
  capabilities:
    - {bit: 48, name: counter, announced: true, needs: lifecycle, doc: The counter domain.}
  schemes:
    counter: {depth: 3, segments: [realm, area, resource]}
  ranges:
    counter: {from: 200000, to: 200999}
  errors:
    COUNTER_BAD_REQUEST: {code: 200001, domain: counter, retry: never, outcome: rejected, class: CounterError, doc: "malformed request, invalid route or selector"}
    COUNTER_UNAUTHORIZED: {code: 200002, domain: counter, retry: never, outcome: rejected, class: Unauthorized, doc: "permission denied"}
    COUNTER_BUSY: {code: 200003, domain: counter, retry: backoff, outcome: rejected, class: BrokerUnavailable, doc: "the broker is overloaded and did not execute the request"}
    COUNTER_SUBSCRIPTION_LIMIT: {code: 200004, domain: counter, retry: never, outcome: rejected, class: SubscriptionLimit, doc: "too many subscriptions in this session"}
    COUNTER_FULL: {code: 200005, domain: counter, retry: never, outcome: rejected, class: CounterError, doc: "the family has too many routes with a value"}
  classes:
    CounterError: {parent: ServerError, doc: An error from the counter domain.}
  bounds:
    counter_routes_max:
      {default: 10000, unit: "routes", scope: "family", chosen_by: peer, operator_may_change: true, reaction: refuse, codes: [COUNTER_FULL],
       beyond: "a request that gives another route a value fails",
       because: "a client must not choose how much memory the broker uses"}
  metrics:
    counter:
      - {name: fitz_counter_requests_total, type: counter, labels: [operation], doc: "Requests, including rejected ones."}
      - {name: fitz_counter_failures_total, type: counter, labels: [operation, code], doc: Rejected requests by error code.}
      - {name: fitz_counter_latency_seconds, type: histogram, labels: [operation], buckets: [0.00001, 0.0001, 0.001, 0.01, 0.1], doc: Time from the start of a request until it releases the family lock.}
      - {name: fitz_counter_subscriptions, type: gauge, labels: [kind], doc: "Registrations by kind: exact or wildcard."}
      - {name: fitz_counter_notify_dropped_total, type: counter, doc: Pushes dropped because an outbound queue was full.}
      - {name: fitz_counter_sub_ended_total, type: counter, doc: Registrations that the broker ended.}
  clauses:
    COUNTER-01:
      doc: A route has the value that was last set in its family, or 0. At most counter_routes_max routes of a family have another value than 0.
      proof: [{test: broker/counter TestLimitCountsRoutesWithAValue}, {scenario: counter/COUNTER-BROKER}]
    COUNTER-02:
      doc: Every request that sets a value is pushed to the matching registrations of its family, in order.
      proof: [{test: broker/counter TestSubscriberGetsMatchingChanges}, {scenario: counter/COUNTER-SDK}]
