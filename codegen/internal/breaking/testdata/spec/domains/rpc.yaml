# yaml-language-server: $schema=../schema/domain.schema.json
domain: rpc
number: 3
doc: A call goes to one worker, and its answer is a sequence of frames. Nothing is stored.
routes: rpc
mistakes: {malformed: RPC_INVALID_SUBSCRIPTION_PATTERN, route: RPC_INVALID_SUBSCRIPTION_PATTERN, denied: RPC_UNAUTHORIZED, not_accepted: RPC_BACKPRESSURE}

enums:
  caller_reason:
    type: u8
    closed: true
    doc: Why a caller gives up.
    values:
      requested: {value: 1, doc: It needs the answer no more.}
      deadline: {value: 2, doc: Its deadline has passed.}
  stop_reason:
    type: u8
    closed: true
    doc: Why a worker is asked to stop.
    values:
      requested: {value: 1, doc: The caller needs the answer no more.}
      caller_deadline: {value: 2, doc: The deadline of the caller has passed.}
      caller_gone: {value: 3, doc: The session of the caller has ended.}
      broker_deadline: {value: 4, doc: The deadline of the broker has passed.}
  cancel_status:
    type: u8
    closed: true
    doc: What became of a cancellation.
    values:
      removed: {value: 1, doc: The call waited and has ended.}
      signalled: {value: 2, doc: The worker is asked to stop; no frame follows.}
      unsupported: {value: 3, doc: The worker cannot be asked; the call goes on.}
      finished: {value: 4, doc: The call had ended before.}
      unknown: {value: 5, doc: The session has no such call.}
      undelivered: {value: 6, doc: The queue of the worker is full; the call goes on.}

structs:
  worker_ext:
    doc: What a worker can do.
    fields:
      - {name: version, type: u8, const: 1, doc: Always 1.}
      - {name: cancellation, type: bool, doc: It can be asked to stop a call.}
  budget_ext:
    doc: How long a call may take.
    fields:
      - {name: version, type: u8, const: 1, doc: Always 1.}
      - {name: flags, type: u8, const: 1, doc: A budget follows.}
      - {name: budget, type: u32, unit: ms, max: rpc_budget_ms_max, doc: Time that is left.}

unions:
  note:
    tag: u8
    doc: What a client says of a call.
    variants:
      give_up:
        value: 1
        doc: The caller gives up.
        fields:
          - {name: call_id, type: uuid, role: opaque, doc: The call.}
          - {name: reason, type: caller_reason, doc: Why.}
      done:
        value: 3
        doc: The worker has cleaned up.
        fields:
          - {name: call_id, type: uuid, role: opaque, doc: The call as the worker knows it.}
  signal:
    tag: u8
    doc: What the broker says of a call.
    variants:
      stop:
        value: 2
        doc: The worker is asked to stop.
        fields:
          - {name: call_id, type: uuid, role: opaque, doc: The call as the worker knows it.}
          - {name: reason, type: stop_reason, doc: Why.}
      outcome:
        value: 4
        doc: Answers a caller that gives up.
        fields:
          - {name: call_id, type: uuid, role: opaque, doc: The call.}
          - {name: status, type: cancel_status, doc: What became of it.}

operations:
  subscribe_worker:
    message: 300
    doc: Receive calls whose routes match.
    access: {level: all, on: pattern, as: contained}
    request:
      - {name: pattern, type: selector, bound: route_bytes_max, doc: "Original text, which is the identity of the registration."}
      - {name: max_concurrent, type: u32, min: 1, max: rpc_worker_credit_max, doc: Calls that it runs at a time.}
      - {name: ext, type: worker_ext, presence: tail, doc: Only after rpc_cancellation was announced.}
    reply:
      - {name: empty, type: u32, const: 0, doc: Always 0.}
    errors: [RPC_INVALID_SUBSCRIPTION_PATTERN, RPC_SUBSCRIPTION_LIMIT, RPC_UNAUTHORIZED, RPC_BACKPRESSURE]
    idempotent: {by: [session, pattern]}
    envelope: coded
    clauses: [P-04, W-93]

  unsubscribe_worker:
    message: 301
    doc: Receive no more calls for a pattern. Those that run go on.
    access: {level: all, on: pattern, as: contained}
    request:
      - {name: pattern, type: selector, bound: route_bytes_max, doc: Text of the registration.}
    reply:
      - {name: empty, type: u32, const: 0, doc: Always 0.}
    errors: [RPC_INVALID_SUBSCRIPTION_PATTERN, RPC_UNAUTHORIZED, RPC_BACKPRESSURE]
    idempotent: {by: [session, pattern]}
    envelope: coded
    clauses: [P-13, W-95]

  call:
    message: 302
    doc: Call one of the workers of a route.
    mistakes: {malformed: RPC_BACKEND_ERROR, route: RPC_INVALID_ROUTE}
    access: {level: write, on: route, as: exact}
    request:
      - {name: call_id, type: uuid, role: opaque, doc: Unique among the live calls of the session.}
      - {name: route, type: route, bound: route_bytes_max, doc: Concrete route of the call.}
      - {name: body, type: bytes, bound: rpc_request_body_max, doc: What is asked.}
      - {name: ext, type: budget_ext, presence: tail, doc: Only after rpc_cancellation was announced.}
    reply: none
    answered_by: response
    errors: [RPC_TIMEOUT, RPC_WORKER_NOT_FOUND, RPC_BACKPRESSURE, RPC_ROUTE_NOT_REGISTERED, RPC_INVALID_SEQUENCE, RPC_DUPLICATE_CORRELATION,
             RPC_UNAUTHORIZED, RPC_BACKEND_ERROR, RPC_INVALID_ROUTE]
    envelope: terminal
    clauses: [P-01, P-02, P-03, P-06, P-16, P-21]

messages:
  invoke:
    message: 302
    class: push
    direction: to_client
    doc: A call for a worker.
    fields:
      - {name: call_id, type: uuid, role: opaque, doc: The call as the worker knows it.}
      - {name: route, type: route, bound: route_bytes_max, doc: Concrete route of the call.}
      - {name: body, type: bytes, bound: record_value_max, doc: What is asked.}
      - {name: ext, type: budget_ext, presence: tail, doc: Only to workers with cancellation.}
    clauses: [P-10, P-22]

  response:
    message: 303
    class: reply
    direction: both
    malformed: drop
    doc: One frame of an answer, from the worker to the broker and from there to the caller.
    fields:
      - {name: call_id, type: uuid, role: opaque, doc: The call.}
      - {name: sequence, type: u64, doc: "Number of the frame, from 0."}
      - {name: last, type: bool, doc: The call ends with this frame.}
      - {name: body, type: bytes, bound: rpc_response_body_max, doc: "Content; in a last frame a coded envelope is a failure."}
    clauses: [P-08, P-09, P-11, P-12]

  cancel:
    message: 304
    class: control
    direction: to_broker
    needs: rpc_cancellation
    malformed: drop
    doc: Gives up a call, or reports that a worker has cleaned up.
    fields:
      - {name: note, type: note, doc: Which of the two.}
    clauses: [P-30, P-38, P-39]

  lifecycle:
    message: 305
    class: control
    direction: to_client
    needs: rpc_cancellation
    doc: Asks a worker to stop, or answers a caller that gives up.
    fields:
      - {name: signal, type: signal, doc: Which of the two.}
    clauses: [P-14, P-24, P-31]
