# yaml-language-server: $schema=../schema.json
id: STREAM-PAGES
title: a page ends at each of its bounds, and its cursor moves all the same
proves: [S-21, S-23, S-24, S-30]
subject: broker
time: virtual
broker: {settings: {limits: {stream_read_examined_max: 1001}}}
auth: [anonymous]
auth_reason: it is long, and a token plays no part in it
vars: {R: "stream://r/a", large: {$repeat: {text: x, times: 40000}}, no: {$absent: true}}
steps:
  - peer: p1
  - {do: stream.begin, on: p1, args: {route: $R/m}, save: {s: append_session}}
  - repeat:
      times: 501
      var: i
      steps:
        - {send: p1, message: stream.append, value: {append_session: $s, expected_offset: {$sum: [$i, $i, -2]}, body: "", discriminator: even}}
        - {send: p1, message: stream.append, value: {append_session: $s, expected_offset: {$sum: [$i, $i, -1]}, body: ""}}
  - {do: stream.commit, on: p1, args: {append_session: $s, sync: true}}
  - {do: stream.begin, on: p1, args: {route: $R/large}, save: {s: append_session}}
  - each: {in: [0, 1], var: i, steps: [{do: stream.append, on: p1, args: {append_session: $s, expected_offset: $i, body: $large}}]}
  - {do: stream.commit, on: p1, args: {append_session: $s, sync: true}}
  - each:
      in:
        - args: {selector: $R/m, from_offset: 0, limit: 5000, filter: {clauses: [{$variant: same, text: even}]}} # so many records would not fit
          page: {items: {$len: $bound.stream_read_items_max}, has_more: true}
        - {args: {selector: $R/m, from_offset: 0, limit: 9, max_bytes: 0}, page: {items: {$len: 1}, last_resource: 0, has_more: true}}
        - {args: {selector: $R/m, from_offset: 0, limit: 900, max_bytes: 500}, page: {items: {$len: {$min: 2, $max: 500}}, has_more: true}}
        - {args: {selector: $R/m, from_offset: 5, limit: 0}, page: {items: [], last_resource: 4}}
        - {args: {selector: $R/large, from_offset: 0, limit: 9}, page: {items: {$len: 1}, last_resource: 0, has_more: true}}
        - {args: {selector: "$R/*", from_offset: 5, limit: 0}, page: {items: [], last_resource: 0, last_area: 4}}
        - {args: {selector: "stream://**", from_offset: 5, limit: 0}, page: {items: [], last_global: $no}}
        - args: {selector: $R/m, from_offset: 0, limit: 9, filter: {clauses: [{$variant: same, text: none}]}}
          page: {items: [{content: {$variant: skipped_range, first: 0, last: 1000}}], last_resource: 1000, has_more: true}
        # A commit that the selector drops counts as one offset.
        - {args: {selector: "stream://r/*/large", from_offset: 0, limit: 1}, page: {items: [{concrete_route: $R/large}], last_realm: 1002}}
      var: row
      steps: [{do: stream.read, on: p1, args: $row.args, ok: {page: $row.page}}]
