# yaml-language-server: $schema=../schema/domain.schema.json
domain: session
number: 0
extra_numbers: [{from: 240, to: 249}]   # beside 0 to 99
doc: Opening, labelling, watching over and ending a session. Control messages never carry user data.
mistakes:
  malformed: {close: bad_control_record}

structs:
  lifecycle_hello:
    doc: What a broker that announces the lifecycle capability tells about itself.
    fields:
      - {name: broker_lifetime_id, type: uuid, doc: Random for each run of a broker process; another value means that everything before is gone.}
      - {name: session_incarnation, type: u64, role: opaque, nonzero: true, doc: "Equal to holder_incarnation of the leases of this session, comparable for equality only."}
      - {name: max_frame_bytes, type: u32, unit: bytes, doc: Largest transport message that the broker accepts.}
      - {name: heartbeat_ms, type: u32, unit: ms, doc: "A client that is silent for so long sends PING; 0 means no heartbeat."}
      - {name: spec_fingerprint, type: u64, role: opaque, doc: First eight bytes of SHA-256 over the canonical spec; a difference is only reported.}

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
    doc: Labels the record that follows it in the same transport message.
    fields:
      - {name: id, type: u64, nonzero: true, role: correlation, doc: Label that every reply of the next record carries.}
    clauses: [W-50, W-54, W-55]

  correlated:
    message: 3
    class: control
    direction: to_client
    needs: correlation
    doc: Labels the reply that follows it in the same transport message.
    fields:
      - {name: id, type: u64, nonzero: true, role: correlation, doc: Label of the request that is answered.}
    clauses: [W-51]

  server_hello:
    message: 4
    class: control
    direction: to_client
    later_bytes: ignored
    doc: What the broker can do. Sent once, before every other frame of the session.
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
    doc: What the client wants of what was announced.
    fields:
      - {name: capabilities, type: u32, format: capabilities, doc: Bits that the client wants; bits that were not announced are ignored.}
      - {name: sdk_name, type: string, bound: sdk_name_max, role: claim, doc: Display only.}
      - {name: sdk_version, type: string, bound: sdk_version_max, role: claim, doc: Display only.}
      - {name: spec_fingerprint, type: u64, role: opaque, doc: Fingerprint of the specification that the client was made from.}
    clauses: [W-60, W-61, W-62, W-63]

  ping:
    message: 241
    class: control
    direction: both
    needs: lifecycle
    answered_by: pong
    doc: Asks the other side for a sign of life.
    fields:
      - {name: nonce, type: u64, doc: Comes back unchanged.}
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
    doc: "The broker will close this session; it keeps working until then. Before the hello: the token is refused."
    fields:
      - {name: grace_ms, type: u32, unit: ms, doc: Time until the session is closed.}
      - {name: code, type: u32, format: error_code, doc: "GOAWAY_SHUTDOWN or GOAWAY_DRAIN, or TOKEN_… before the hello; unknown ones are kept."}
      - {name: reason, type: string, bound: reason_text_max, above: cut, doc: Text for people.}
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
      - {name: reason, type: string, bound: reason_text_max, above: cut, doc: Text for people.}
    clauses: [W-68, W-83]

  cancel:
    message: 245
    class: control
    direction: to_broker
    needs: lifecycle
    answered_by: cancelled
    doc: Gives up a labelled request that waits.
    fields:
      - {name: correlation_id, type: u64, role: correlation, doc: Label of the request.}
    clauses: [W-70, W-71, W-73, W-74, W-75, W-76]

  cancelled:
    message: 246
    class: control
    direction: to_client
    needs: lifecycle
    doc: Answers a CANCEL. No frame of that label follows.
    fields:
      - {name: correlation_id, type: u64, role: correlation, doc: Label of the request.}
      - {name: outcome, type: cancel_outcome, doc: What became of it.}
    clauses: [W-77, W-78]

enums:
  cancel_outcome:
    type: u8
    closed: true
    doc: What became of a cancelled request.
    values:
      cancelled: {value: 0, doc: It was waiting and is no more; its reply is an error.}
      already_completed: {value: 1, doc: Its last reply was enqueued before.}
      unknown: {value: 2, doc: Nothing is known of it.}
