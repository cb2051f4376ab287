domain: line
number: 0
extra_numbers: [{from: 240, to: 249}]
doc: Opening a session.
mistakes: {malformed: {close: bad_record}}
structs:
  extras:
    doc: What else is known.
    fields:
      - {name: born, type: u64, format: unix_ms, unit: ms, nonzero: true, doc: Start.}
messages:
  mark:
    message: 1
    class: control
    direction: to_broker
    needs: marks
    doc: Labels what follows.
    fields: [{name: id, type: u64, role: correlation, doc: The label.}]
    clauses: [T-02]
  marked:
    message: 2
    class: control
    direction: to_client
    doc: Labels a reply.
    fields: [{name: id, type: u64, role: correlation, doc: The label.}]
  hello:
    message: 3
    class: control
    direction: to_client
    later_bytes: ignored
    doc: What the broker can do.
    fields:
      - {name: bits, type: u32, format: capabilities, doc: Capabilities.}
      - {name: extras, type: extras, length: u16, later_bytes: ignored, bound: name_max, presence: {when: {field: bits, bit: marks}}, doc: More.}
  login:
    message: 240
    class: control
    direction: to_broker
    answered_by: hello
    malformed: {close: too_much}
    doc: Who I am.
    fields: [{name: secret_text, type: string, bound: name_max, role: secret, presence: rest, doc: Secret.}]
  ended:
    message: 241
    class: push
    direction: to_client
    doc: A registration ended.
    fields:
      - {name: code, type: u32, format: error_code, doc: Why.}
      - {name: hop, type: endpoint, max_bytes: name_max, doc: Where it was.}
field_sets:
  sizes:
    doc: How large a toy is.
    fields: [{name: width, type: u32, presence: flag, doc: How wide.}]
stored_fields:
  kept:
    doc: What a row has from format 2 on.
    fields: [{include: sizes, from_format: 2, presence: tail_flag}]
