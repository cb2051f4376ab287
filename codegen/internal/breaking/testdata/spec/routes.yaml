# yaml-language-server: $schema=schema/routes.schema.json
# The one grammar of the protocol and its use by each domain: docs/protocol/routes.md.
grammar:
  separator: "://"
  segment_separator: "/"
  one: "*"                          # exactly one segment
  many: "**"                        # zero or more segments
  forbidden: control_characters
  bytes: route_bytes_max
  segments: route_segments_max
  containment: {segments: containment_segments_max, states: containment_states_max}
  clauses: [R-01, R-02, R-03, R-04, R-10, R-11]

reasons:                            # in the order in which they are checked; the first failing check decides
  - {name: too_long, clause: R-01, doc: Longer than route_bytes_max.}
  - {name: invalid_utf8, clause: D-3, doc: Not valid UTF-8.}
  - {name: missing_scheme, clause: R-03, doc: "No :// in the text."}
  - {name: wrong_scheme, clause: R-03, doc: The scheme is not that of the domain.}
  - {name: empty_path, clause: R-01, doc: Nothing after the scheme.}
  - {name: empty_segment, clause: R-01, doc: Two neighbouring slashes or one at an end.}
  - {name: control_character, clause: R-01, doc: A Unicode control character.}
  - {name: wildcard_not_allowed, clause: R-04, doc: A star in a concrete route.}
  - {name: partial_wildcard, clause: R-10, doc: A star beside other characters.}
  - {name: too_many_segments, clause: R-01, doc: More than route_segments_max segments.}
  - {name: adjacent_double_star, clause: R-11, fixed_text: adjacent_double_star, doc: "Two neighbouring **."}
  - {name: depth, clause: R-12, doc: Not the depth of the domain.}
  - {name: reserved_segment, clause: R-15, doc: A segment that the domain reserves.}
  - {name: shape, clause: R-14, doc: A pattern shape that the domain does not take.}

schemes:
  kv:       {depth: 3, segments: [realm, area, resource], schemeless: true, clauses: [R-05]}
  queue:    {depth: 3, segments: [realm, area, resource]}
  notice:   {depth: flexible, clauses: [R-13]}
  rpc:      {depth: flexible, clauses: [R-13]}
  lease:    {depth: 3, segments: [realm, area, resource], clauses: [R-12]}
  stream:
    depth: 3
    segments: [realm, area, resource]
    reserved: {from: 1, words: [__realm__, __area__]}
    shapes: [L/L/L, "*/L/L", "L/*/L", "L/L/*", "*/*/L", "*/L/*", "L/*/*", "*/*/*", "L/**", "**"]
    clauses: [R-14, R-15]
  schedule: {depth: 4, segments: [realm, area, resource, operation]}
