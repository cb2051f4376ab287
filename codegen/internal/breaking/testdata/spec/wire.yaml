# yaml-language-server: $schema=schema/wire.schema.json
# Framing, envelopes, capabilities, close reasons and outbound shares: docs/protocol/wire.md sections 1 to 5 and 9, errors.md section 1.
version: 1                         # SERVER_HELLO version

framing:
  byte_order: big
  stream_prefix: {type: u32, max: frame_recv_max, sent_max: frame_send_max, doc: Length of one transport message on TCP; it counts the payload only.}
  record:
    type: {narrow: u8, escape: 255, wide: u16, doc: "Types 0 to 254 take one byte; larger ones follow the escape byte as u16 and an escaped small one is refused."}
    length: {type: u16, max: record_value_max, reply_max: reply_value_max}
  records_per_message: {min: 1, max: records_per_frame_max}
  clauses: [W-01, W-02, W-03, W-10]

label:                             # what marks a request and its replies, see correlate and correlated in domains/session.yaml
  request: correlate
  reply: correlated
  clauses: [W-50, W-51]

envelopes:
  success: {status: 0, doc: The fields of the operation follow.}
  coded:
    status: 1
    doc: A refusal with its code.
    fields:
      - {name: code, type: u32, doc: Number of errors.yaml; unknown ones are kept.}
      - {name: message, type: string, bound: error_message_max, above: cut, doc: Text for people.}
  plain:
    status: 1
    doc: A refusal of the older form, without a code.
    fields:
      - {name: message, type: string, bound: error_message_max, above: cut, doc: Text for people.}
  stream_coded:
    status: 2
    doc: A refusal of the stream domain.
    fields:
      - {name: code, type: u32, doc: Number of errors.yaml.}
      - {name: message, type: string, bound: error_message_max, above: cut, doc: Text for people.}
  clauses: [E-01, E-02]

answer_forms:                      # errors.md section 5: the envelope of a refusal by what the request was; operations name a form
  coded:    {unlabelled: coded, labelled: coded, negotiated: coded, doc: Always with a code.}
  plain:    {unlabelled: plain, labelled: plain, ingress_labelled: coded, negotiated: coded, doc: "Without a code, except before the domain and in negotiated sessions."}
  stream:   {unlabelled: plain, labelled: stream_coded, negotiated: coded, doc: By the label.}
  terminal: {unlabelled: coded, labelled: coded, negotiated: coded, carried: true, doc: The body of the last answering message is a coded refusal.}

capabilities:
  - {bit: 0, name: correlation, announced: true, doc: CORRELATE and CORRELATED.}
  - {bit: 1, name: session_metadata, announced: true, doc: SESSION_METADATA is accepted.}
  - {bit: 2, name: kv_scan_exclusive, announced: true, doc: Trailing start_exclusive on KV SCAN.}
  - {bit: 3, name: rpc_cancellation, announced: true, doc: RPC cancellation and the RPC extensions.}
  - {bit: 16, name: lifecycle, announced: true, doc: "Lifetime, heartbeat, GOAWAY, SUB_ENDED and CANCEL."}
  - {bit: 17, name: live_inventory, announced: true, needs: lifecycle, doc: Changes of the held set come with their lease and a revision.}
  - {bit: 18, name: transfer, announced: false, waits_for: payloads larger than one record, doc: Reserved for streamed payloads.}

close_text_max: close_reason_max
close_reasons:
  - {name: connect_required,     text: "unauthenticated: connect required", websocket: 1008, clause: W-31, doc: The first record of a token listener was not CONNECT.}
  - {name: connect_failed,       text: "connect failed: ",                  websocket: 1008, detail: true, clause: W-34, doc: The token was refused.}
  - {name: connect_timeout,      text: connect timeout,                     websocket: 1008, clause: W-30, doc: No complete first record in time.}
  - {name: unexpected_connect,   text: unexpected connect,                  websocket: 1008, clause: W-32, doc: CONNECT was not the first record.}
  - {name: cancel_grace_exceeded, text: cancel grace exceeded,              websocket: 1008, clause: P-32, doc: A worker kept on with a cancelled call.}
  - {name: bad_record,           text: bad record,                          websocket: 1002, clause: W-01, doc: A record header is not canonical.}
  - {name: bad_frame,            text: bad frame,                           websocket: 1002, clause: W-03, doc: "A transport message is empty, cut off or holds too many records."}
  - {name: bad_control_record,   text: bad control record,                  websocket: 1002, clause: W-07, doc: A control record is malformed or not allowed now.}
  - {name: unsupported_message_type, text: unsupported message type,        websocket: 1002, clause: W-05, doc: "The type is unknown, reserved, not announced or for the other direction."}
  - {name: duplicate_correlation_id, text: duplicate correlation id,        websocket: 1002, clause: W-55, doc: A label was used while it was in flight.}
  - {name: too_many_labels,      text: too many labels,                     websocket: 1002, clause: W-56, doc: correlation_table_max labels are in flight.}
  - {name: too_many_malformed_requests, text: too many malformed requests,  websocket: 1002, clause: W-06, doc: session_malformed_max requests were malformed.}
  - {name: text_message,         text: text message,                        websocket: 1003, clause: W-22, doc: A WebSocket text message arrived.}
  - {name: frame_too_large,      text: frame too large,                     websocket: 1009, clause: W-10, doc: A transport message is larger than its bound.}
  - {name: slow_consumer,        text: slow consumer,                       websocket: 1013, clause: W-83, doc: The peer does not read what it asked for.}
  - {name: write_timeout,        text: write timeout,                       websocket: 1013, clause: W-82, doc: A frame could not be written in time.}
  - {name: idle,                 text: idle,                                websocket: 1013, clause: W-66, doc: Nothing complete arrived in time.}
  - {name: going_away,           text: going away,                          websocket: 1001, clause: W-37, doc: The broker ends.}

outbound:                          # W-80 to W-83: three budgets of every session
  answers: {frames: session_answer_frames_max, bytes: session_answer_bytes_max, full: close, clause: W-80}
  notify:  {frames: session_notify_frames_max, bytes: session_notify_bytes_max, full: end_registration, clause: W-83}
  rpc:     {frames: session_rpc_frames_max, bytes: session_rpc_bytes_max, full: by_message, clause: W-83}

reserved:                          # numbers that nothing may use yet; a record of such a type is refused (W-05)
  - {from: 250, to: 254, for: transfer}
  - {from: 481, to: 499, for: live_inventory}
  - {from: 950, to: 969, for: transfer}

fixed_texts:                       # errors.md section 6: message texts that are part of the contract
  wildcard_subscription_limit: {text: "wildcard subscription limit exceeded ({limit} per session)", bound: wildcard_subs_per_session_max, clause: W-93}
  total_subscription_limit: {text: "total subscription limit exceeded ({limit} per session)", bound: subs_per_session_max, clause: W-93}
  permission_denied: {text: "unauthorized: permission denied", clause: E-03}
  subscription_memory_limit: {text: "subscription memory limit exceeded", clause: L-70}
  invalid_list_cursor: {text: "InvalidListCursor: {reason}", clause: L-68}
  inventory_unavailable: {text: inventory unavailable, clause: E-12}
  adjacent_double_star: {text: "adjacent ** segments are not allowed", clause: R-11}
  held_by_other: {text: "HeldByOther: {owner}", clause: L-23}
  queue_full: {text: "QueueFull: {count} pending", clause: L-25}
  lease_limit: {text: lease limit, clause: L-21}
  wait_over: {text: Timeout, clause: L-32}
  not_held: {text: NotHeld, clause: L-40}
  expired: {text: Expired, clause: L-41}
  fenced: {text: Fenced, clause: L-47}
  cancelled: {text: cancelled, clause: W-70}
  range_order: {text: start must be less than end, clause: K-09}
  invalid_token: {text: InvalidToken, clause: Q-21}
  inflight_expired: {text: InflightExpired, clause: Q-21}
  message_not_found: {text: NotFound, clause: Q-21}
  queue_not_found: {text: QueueNotFound, clause: Q-23}
  token_not_accepted: {text: token not accepted, clause: A-07}
  token_expired: {text: token expired, clause: A-07}
  token_not_yet_valid: {text: token not yet valid, clause: A-07}
  token_key_unknown: {text: signing key unknown, clause: A-07}
  token_family_unknown: {text: family unknown, clause: A-07}
