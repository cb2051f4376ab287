domain: door
number: 2
doc: Doors of houses.
routes: door
mistakes: {malformed: DOOR_BAD, route: DOOR_BAD, denied: DOOR_DENIED, not_accepted: DOOR_FULL}
client: {doc: Opens doors.}
field_sets:
  crowd:
    doc: Several visitors.
    fields: [{name: visitors, type: i32, min: -1, presence: flag, nullable: true, doc: How many.}]
enums:
  state:
    type: u8
    closed: true
    doc: How a door stands.
    values:
      shut: {value: 0, doc: Shut., fails_with: conn.lost}
      ajar: {value: 1, doc: Between.}
structs:
  item:
    doc: One door.
    fields:
      - {name: route, type: route, bound: route_max, doc: Where.}
      - {name: owner, type: string, bound: name_max, role: claim, doc: Whose.}
      - {name: shown, type: u32, late: true, doc: How often.}
    clauses: [T-03]
  place:
    doc: Where a listing goes on.
    method: {map: false, frozen: false, optional: [offset], as_bool: []}
    fields:
      - {name: offset, type: u64, role: opaque, doc: Passed over.}
unions:
  key:
    tag: u8
    doc: What opens a door.
    variants:
      numeric:
        value: 0
        doc: A number.
        fields: [{name: digits, type: u32, doc: The number.}]
      phrase:
        value: 1
        doc: A text.
        fields: [{name: words, type: string, bound: name_max, doc: The text.}]
    clauses: [T-03]
operations:
  unlock:
    message: 200
    sdk_name: turn
    doc: Open a door.
    mistakes: {malformed: DOOR_BAD}
    access: {level: write, on: route, as: exact}
    request:
      - {name: route, type: route, bound: route_max, doc: Which.}
      - {name: key, type: key, doc: With what.}
      - {name: count, type: u8, min: 1, max: 9, above: refuse, text: too often, code: DOOR_BAD, doc: How often.}
      - {name: patience, type: u32, unit: s, presence: tail, default: 0, doc: How long.}
    reply:
      - {name: state, type: state, doc: How it stands now.}
      - {name: form, type: u8, const: 1, doc: Always 1.}
    deferred: {field: state, after: [ajar], reply: unlock, cancellable: true}
    errors: [DOOR_BAD, DOOR_DENIED, DOOR_FULL]
    idempotent: {by: [session, route]}
    envelope: coded
    clauses: [T-03]
  list:
    message: 201
    doc: The doors that match.
    access: {level: read, on: selector, as: contained}
    request:
      - {name: selector, type: selector, bound: route_max, doc: Which.}
      - {name: place, type: place, presence: flag, doc: Where to go on.}
      - {name: limit, type: u32, max: doors_max, above: clamp, default: doors_max, doc: How many.}
    reply:
      - {name: items, type: list<item>, form: counted, count: u16, bound: doors_max, bytes: page_max, doc: The doors.}
      - {name: next, type: place, presence: flag, doc: Where to go on.}
    errors: [DOOR_BAD, DOOR_DENIED, DOOR_FULL]
    read_only: true
    paged: {by: place, items: items, next: next}
    envelope: coded
  watch:
    message: 202
    doc: Be told.
    access: {level: read, on: selector, as: contained}
    request: [{name: selector, type: selector, bound: route_max, doc: Which.}]
    reply: [{name: watch_id, type: u64, role: registration, doc: The registration.}]
    errors: [DOOR_BAD, DOOR_DENIED, DOOR_FULL]
    registers: moved
    envelope: coded
  note:
    message: 203
    doc: Leave a note.
    access: {level: write, on: route, as: exact}
    request:
      - {name: route, type: route, bound: route_max, doc: Where.}
      - {name: body, type: bytes, bound: body_max, doc: What.}
      - {name: urgent, type: u8, presence: tail_flag, doc: How much.}
    reply: none
    answered_by: echo
    errors: [DOOR_BAD, DOOR_DENIED, DOOR_FULL]
    envelope: carried
    audit: none
  peek:
    message: 219
    method: {result: door_view, comparable: false, omits: [glare]}
    other_methods: {is_lit: {returns: lit}, stare: {result: door_sight, needs: marks}}
    doc: Look through.
    access: {as: exact, on: route, level: read, unless: ajar, calls: [glance], also: [{level: write, scheme: door, of: the latch, optional: true, with: lamp, unless: ajar}]}
    audit: {event: policy_change, route: route, shows: {for: pause}, only_with_settings: true}
    request: [{name: route, type: route, doc: Through which., bound: route_max}, {name: pause, type: u32, unit: s, presence: flag, doc: How long.}, {name: pause_fraction, type: u32, unit: ms, fraction_of: pause, presence: flag, doc: And more.}]
    reply: [{name: lit, type: bool, doc: Whether there is light.}, {name: glare, type: bool, needs: marks, presence: tail_flag, doc: Whether too much.}]
    envelope: coded
    errors: [DOOR_FULL, DOOR_DENIED, DOOR_BAD]
  linger:
    message: 218
    doc: Wait for a visitor.
    audit: {event: deletion, when: if one comes, routine: true}
    access: {level: session}
    checked_by_handler: true
    parks: true
    waits_for_writer: true
    waits_for_data: true
    priority: true
    may_overtake: true
    delays_drain: false
    stores: true
    request: []
    reply: [{name: visitor, type: bytes, holds: place, bound: name_max, doc: Where the visitor is.}]
    other_reply: {name: linger_long, doc: Wait for several., fields: [{include: crowd}]}
    errors: [DOOR_FULL, DOOR_BAD]
    envelope: coded
    sessionless: false
messages:
  moved:
    message: 204
    class: push
    direction: to_client
    doc: A door moved.
    fields: [{name: watch_id, type: u64, role: registration, doc: The registration.}]
    overflow: end_registration
  echo:
    message: 203
    class: reply
    direction: to_client
    doc: What was heard.
    fields:
      - {name: known, type: bool, doc: Whether a text follows.}
      - {name: heard, type: string, bound: name_max, presence: {when: {field: known}}, doc: The text.}
reasons:
  refusal:
    code: DOOR_BAD
    doc: Why.
    values:
      locked: {text: locked, clause: T-04, doc: Locked.}
handler: broker/door
http:
  rename: {route: door}
  cut: [name_max]
  cut_middle: [message_max]
  closed_enums: [state]
  endpoints:
    turn:
      operation: unlock
      custom: true
      streams: json
      request:
        hide: [key]
        inline: [key]
        optional: [patience]
        require: [route]
        rename: {patience: wait}
        negate: {key: keyless}
        defaults: {patience: 1s}
        fixed: {count: 1}
        describe: {route: Which one.}
        receipt: false
        add: {note: {type: string, required: true, doc: For the log.}}
  withheld: [{calls: [kick], doc: Turn it.}]
stored: {struct: place, bound: doors_max}
declares:
  clauses:
    DOOR-01: {doc: A door is shut at first., later: more work}
