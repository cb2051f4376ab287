# yaml-language-server: $schema=../schema/domain.schema.json
domain: session
number: 0
extra_numbers: [{from: 240, to: 249}]   # beside 0 to 99
doc: "Handshake, correlation, heartbeats and shutdown of a session. Control messages never carry user data."
mistakes:
  malformed: {close: bad_control_record}

structs:
  lifecycle_hello:
    doc: "The broker's details, sent with the lifecycle capability."
    fields:
      - {name: broker_lifetime_id, type: uuid, doc: Random for each run of a broker process; another value means that everything before is gone.}
      - {name: session_incarnation, type: u64, role: opaque, nonzero: true, doc: "Opaque; equals the holder_incarnation of this session's leases."}
      - {name: max_frame_bytes, type: u32, unit: bytes, doc: Largest transport message that the broker accepts.}
      - {name: heartbeat_ms, type: u32, unit: ms, doc: "A client that is silent for so long sends PING; 0 means no heartbeat."}
      - {name: spec_fingerprint, type: u64, role: opaque, doc: First eight bytes of SHA-256 over the canonical spec; a difference is only reported.}
      - {name: more_capabilities, type: u32, presence: tail, default: 0, doc: Bits 32 to 63 of the announced capabilities.}

messages:
  connect:
    message: 1
    class: control
    direction: to_broker
    answered_by: server_hello
    doc: Opens a session. An empty token means anonymous.
    fields:
      - {name: token, type: string, bound: token_bytes_max, presence: rest, role: secret, doc: Compact token as UTF-8 without an inner length.}
    clauses: [A-01, A-02, A-03, W-31, W-32]

  correlate:
    message: 2
    class: control
    direction: to_broker
    needs: correlation
    doc: Gives a correlation ID to the next record in the same transport message.
    fields:
      - {name: id, type: u64, nonzero: true, role: correlation, doc: The correlation ID that every reply to the next record carries.}
    clauses: [W-50, W-54, W-55]

  correlated:
    message: 3
    class: control
    direction: to_client
    needs: correlation
    doc: Gives the correlation ID of the next reply in the same transport message.
    fields:
      - {name: id, type: u64, nonzero: true, role: correlation, doc: The correlation ID of the request being answered.}
    clauses: [W-51]

  server_hello:
    message: 4
    class: control
    direction: to_client
    later_bytes: ignored
    doc: "The broker's capabilities. Sent once, before any other frame of the session."
    fields:
      - {name: version, type: u16, doc: Version of the hello.}
      - {name: capabilities, type: u32, format: capabilities, doc: Bits of wire.yaml.}
      - {name: lifecycle, type: lifecycle_hello, presence: {when: {field: capabilities, bit: lifecycle}}, length: u16, later_bytes: ignored, bound: hello_ext_max, doc: "Preceded by its length; a receiver reads the fields it knows and skips the rest."}
    clauses: [W-33]

  session_metadata:
    message: 5
    class: control
    direction: to_broker
    needs: session_metadata
    malformed: drop
    doc: A name for people to see. Display only, never identity.
    fields:
      - {name: service_name, type: string, bound: service_name_max, role: claim, doc: Name of the service; trimmed it has 1 to 128 bytes and no control characters.}
    clauses: [W-07]

  client_hello:
    message: 240
    class: control
    direction: to_broker
    needs: lifecycle
    later_bytes: ignored
    doc: The announced capabilities that the client wants.
    fields:
      - {name: capabilities, type: u32, format: capabilities, doc: Bits that the client wants; bits that were not announced are ignored.}
      - {name: sdk_name, type: string, bound: sdk_name_max, role: claim, doc: Display only.}
      - {name: sdk_version, type: string, bound: sdk_version_max, role: claim, doc: Display only.}
      - {name: spec_fingerprint, type: u64, role: opaque, doc: Fingerprint of the specification that the client was made from.}
      - {name: more_capabilities, type: u32, presence: tail, default: 0, doc: Bits 32 to 63 of the capabilities that the client wants.}
      - {name: client_key, type: u64, role: opaque, presence: tail, default: 0, doc: "A random number that is the same in all sessions of one client, or 0. The broker never shows it."}
    clauses: [W-60, W-61, W-62, W-63]

  ping:
    message: 241
    class: control
    direction: both
    needs: lifecycle
    answered_by: pong
    doc: Asks the other side for a sign of life.
    fields:
      - {name: nonce, type: u64, doc: Echoed unchanged.}
    clauses: [W-65, W-66]

  pong:
    message: 242
    class: control
    direction: both
    needs: lifecycle
    doc: Answers a PING.
    fields:
      - {name: nonce, type: u64, doc: Nonce of the PING.}
    clauses: [W-65]

  goaway:
    message: 243
    class: control
    direction: to_client
    needs: lifecycle
    later_bytes: ignored
    doc: "The broker will close this session, which works until then. Before the hello, it means that the JWT was rejected."
    fields:
      - {name: grace_ms, type: u32, unit: ms, doc: Time until the session is closed.}
      - {name: code, type: u32, format: error_code, doc: "GOAWAY_SHUTDOWN or GOAWAY_DRAIN, or TOKEN_… before the hello; unknown ones are kept."}
      - {name: reason, type: string, bound: reason_text_max, above: cut, doc: A human-readable message.}
    clauses: [W-34, W-37, W-67]

  sub_ended:
    message: 244
    class: push
    direction: to_client
    needs: lifecycle
    later_bytes: ignored
    doc: A registration was removed by the broker.
    fields:
      - {name: domain, type: u8, format: domain_number, doc: Domain whose registration ended.}
      - {name: subscription_id, type: u64, role: registration, doc: The registration; its id is never used again.}
      - {name: code, type: u32, format: error_code, doc: SUB_SLOW_CONSUMER or SUB_BROKER_ERROR; unknown ones are kept.}
      - {name: dropped, type: u64, doc: Number of NOTIFY frames of it that were not enqueued.}
      - {name: reason, type: string, bound: reason_text_max, above: cut, doc: A human-readable message.}
    clauses: [W-68, W-83]

  cancel:
    message: 245
    class: control
    direction: to_broker
    needs: lifecycle
    answered_by: cancelled
    doc: Cancels a correlated request that is waiting.
    fields:
      - {name: correlation_id, type: u64, role: correlation, doc: The request's correlation ID.}
    clauses: [W-70, W-71, W-73, W-74, W-75, W-76]

  cancelled:
    message: 246
    class: control
    direction: to_client
    needs: lifecycle
    doc: Answers a CANCEL. No frame with that correlation ID follows.
    fields:
      - {name: correlation_id, type: u64, role: correlation, doc: The request's correlation ID.}
      - {name: outcome, type: cancel_outcome, doc: What became of it.}
    clauses: [W-77, W-78]

  parked:
    message: 247
    class: control
    direction: to_client
    needs: one_request
    doc: A write waits for another writer of its route. Its reply follows later.
    fields:
      - {name: correlation_id, type: u64, role: correlation, doc: The request's correlation ID.}
    clauses: [W-57, W-59]

  token_needed:
    message: 248
    class: control
    direction: to_client
    needs: token_refresh
    answered_by: new_token
    later_bytes: ignored
    doc: The session's JWT expires soon or is no longer valid, and the session ends without a new one.
    fields:
      - {name: reason, type: string, bound: reason_text_max, above: cut, doc: "Why the previous NEW_TOKEN was rejected, or nothing."}
    clauses: [A-61]

  new_token:
    message: 249
    class: control
    direction: to_broker
    needs: token_refresh
    doc: Replaces the JWT of an open session.
    fields:
      - {name: token, type: string, bound: token_bytes_max, presence: rest, role: secret, doc: Compact token as UTF-8 without an inner length.}
    clauses: [A-62]

enums:
  cancel_outcome:
    type: u8
    closed: true
    doc: What became of a cancelled request.
    values:
      cancelled: {value: 0, doc: It was waiting and is no more; its reply is an error.}
      already_completed: {value: 1, doc: Its last reply was enqueued before.}
      unknown: {value: 2, doc: Nothing is known of it.}
