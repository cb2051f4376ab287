version: 1
framing:
  byte_order: big
  stream_prefix: {type: u32, max: frame_max, sent_max: frame_max, doc: Length of a transport message.}
  record:
    type: {narrow: u8, escape: 255, wide: u16, doc: Small numbers take one byte.}
    length: {type: u16, max: value_max, reply_max: reply_max}
  records_per_message: {min: 1, max: records_max}
  clauses: [T-01]
label: {request: mark, reply: marked, clauses: [T-02]}
envelopes:
  success: {status: 0, doc: The fields follow.}
  coded:
    status: 1
    doc: A refusal with its code.
    fields:
      - {name: code, type: u32, doc: The code.}
      - {name: message, type: string, bound: message_max, above: cut, doc: A text.}
  clauses: [T-03]
answer_forms:
  coded: {unlabelled: coded, labelled: coded, ingress_labelled: coded, negotiated: coded, doc: Always with a code.}
  carried: {unlabelled: coded, labelled: coded, negotiated: coded, carried: true, doc: Inside of the answer.}
capabilities:
  - {bit: 0, name: marks, announced: true, required: true, doc: Labels.}
  - {bit: 1, name: more, announced: false, needs: marks, waits_for: more work, format: 2, doc: More.}
close_text_max: close_max
close_reasons:
  - {name: bad_record, text: bad record, websocket: 1002, clause: T-01, doc: A record is malformed.}
  - {name: too_much, text: "too much: ", websocket: 1013, detail: true, clause: T-01, doc: More than fits.}
outbound:
  answers: {frames: frames_max, bytes: frame_max, full: close, clause: T-03}
reserved:
  - {from: 190, to: 199, for: more}
  - {from: 290, to: 299, for: more}
fixed_texts:
  limit_reached: {text: "at most {limit}", bound: doors_max, clause: T-04}
  not_here: {text: not here, clause: T-04}
