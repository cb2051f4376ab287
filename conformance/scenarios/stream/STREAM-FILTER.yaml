# yaml-language-server: $schema=../schema.json
id: STREAM-FILTER
title: records that a filter leaves out are reported with their offsets, and a filter that is wrong has its code
proves: [S-16, S-25, S-31, S-32]
refuses: [S-31, S-32]
codes: [STREAM_FILTER_UNSUPPORTED_VERSION, STREAM_FILTER_INVALID_PAYLOAD]
subject: broker
time: virtual
labels: [on, off]
vars:
  R: "stream://$REALM/a"
  r0: {content: {entry: {area_offset: 0}}}
  r1: {content: {entry: {area_offset: 1}}}
  r2: {content: {entry: {area_offset: 2}}}
  r3: {content: {entry: {area_offset: 3}}}
  s0: {content: {$variant: skipped, offset: 0, reason: server_filter}}
  s1: {content: {$variant: skipped, offset: 1}}
  s2: {content: {$variant: skipped, offset: 2}}
  s3: {concrete_route: $R/t, content: {$variant: skipped, offset: 3}}
  s01: {concrete_route: $R/s, content: {$variant: skipped_range, first: 0, last: 1, reason: server_filter}}
  s12: {concrete_route: $R/s, content: {$variant: skipped_range, first: 1, last: 2}}
  other: {$variant: different, text: other}
  long: {$repeat: {text: x, times: {$sum: [$bound.stream_discriminator_bytes_max, 1]}}}
steps:
  - peer: p1
  - {do: stream.begin, on: p1, args: {route: $R/s}, save: {s: append_session}}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 0, body: x, discriminator: order.made}}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 1, body: x, discriminator: order.paid}}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 2, body: x}}
  - {do: stream.commit, on: p1, args: {append_session: $s, sync: true}}
  - {do: stream.begin, on: p1, args: {route: $R/t}, save: {s: append_session}}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 0, body: x, discriminator: ""}}
  - {do: stream.commit, on: p1, args: {append_session: $s, sync: true}}
  - each:
      in:
        - {clauses: [], items: [$r0, $r1, $r2, $r3]}
        - {clauses: {$list: {times: $bound.stream_filter_clauses_max, var: i, value: $other}}, items: [$r0, $r1, $r2, $r3]}
        - {clauses: [{$variant: same, text: order.made}], items: [$r0, $s12, $s3]}
        - {clauses: [{$variant: same, text: ""}], items: [$s01, $r2, $r3]}
        - {clauses: [{$variant: starts_with, text: order.}, {$variant: different, text: order.made}], items: [$s0, $r1, $s2, $s3]}
        - {clauses: [{$variant: any_of, choices: [{text: order.made}, {text: ""}]}], items: [$r0, $s1, $r2, $r3]}
      var: row
      steps:
        - do: stream.read
          on: p1
          args: {selector: "$R/*", from_offset: 0, limit: 9, filter: {clauses: $row.clauses}}
          ok: {page: {items: $row.items, last_area: 3, has_more: false}}
  - do: stream.read
    on: p1
    args: {selector: "$R/*", from_offset: 0, limit: 1, filter: {clauses: [{$variant: same, text: order.paid}]}}
    ok: {page: {items: [$s0], last_area: 0, has_more: true}}
  - each:
      in: [{$hex: "01f1 00000000"}, {$hex: "00f2"}]
      var: filter
      steps: [{do: stream.read, on: p1, args: {selector: $R/s, from_offset: 0, limit: 1, filter: $filter}, err: {code: STREAM_FILTER_UNSUPPORTED_VERSION, envelope: coded}}]
  - each:
      in:
        - ""
        - {$hex: "01"}
        - {$hex: "00f1 000000"}
        - {$hex: "00f1 00000000 00"}
        - {$hex: "00f1 00000001 04 00000000"}
        - {clauses: [{$variant: same, text: $long}]}
        - {clauses: {$list: {times: {$sum: [$bound.stream_filter_clauses_max, 1]}, var: i, value: $other}}}
        - {clauses: [{$variant: any_of, choices: {$list: {times: {$sum: [$bound.stream_filter_values_max, 1]}, var: i, value: {text: ""}}}}]}
        - {clauses: {$list: {times: 40, var: i, value: {$variant: same, text: {$repeat: {text: x, times: 500}}}}}}
      var: filter
      steps: [{do: stream.read, on: p1, args: {selector: $R/s, from_offset: 0, limit: 1, filter: $filter}, err: {code: STREAM_FILTER_INVALID_PAYLOAD, envelope: coded}}]
