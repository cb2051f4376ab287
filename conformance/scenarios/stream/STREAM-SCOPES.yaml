# yaml-language-server: $schema=../schema.json
id: STREAM-SCOPES
title: every selector reads its records in the order of its scope, and its cursor says where to go on
proves: [S-01, S-02, S-14, S-18, S-20, S-22, S-23, S-24, S-27, S-28, S-41, C-06]
refuses: [S-01, S-41]
codes: [STREAM_INVALID_SELECTOR]
subject: broker
time: virtual
vars:
  no: {$absent: true}
  a: {concrete_route: "stream://r/x/s", content: {entry: {body: a, resource_offset: 0, area_offset: 0, realm_offset: 0, created_at: 1893456000000}}}
  b: {concrete_route: "stream://r/y/s", content: {entry: {body: b, resource_offset: 0, area_offset: 0, realm_offset: 1}}}
  c: {concrete_route: "stream://q/x/s", content: {entry: {body: c, resource_offset: 0, area_offset: 0, realm_offset: 0}}}
  d: {concrete_route: "stream://r/x/t", content: {entry: {body: d, resource_offset: 0, area_offset: 1, realm_offset: 2}}}
  e: {concrete_route: "stream://r/x/s", content: {entry: {body: e, resource_offset: 1, area_offset: 2, realm_offset: 3}}}
steps:
  - peer: p1
  - each:
      in: [$a, $b, $c, $d, $e]
      var: item
      steps:
        - {do: stream.begin, on: p1, args: {route: $item.concrete_route}, save: {s: append_session}}
        - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: $item.content.entry.resource_offset, body: $item.content.entry.body}}
        - {do: stream.commit, on: p1, args: {append_session: $s, sync: false}}
  - each:
      in:
        - {path: r/x/s, from: 0, limit: 9, page: {items: [$a, $e], last_resource: 1, has_more: false}}
        - {path: r/x/s, from: 0, limit: 1, page: {items: [$a], last_resource: 0, has_more: true}}
        - {path: r/x/s, from: 1, limit: 9, page: {items: [$e], last_resource: 1, has_more: false}}
        - {path: r/x/s, from: 7, limit: 9, page: {items: [], last_resource: 6, has_more: false}}
        - {path: r/x/none, from: 0, limit: 9, page: {items: [], last_resource: 0, last_area: $no, last_realm: $no, has_more: false}}
        - {path: "r/x/*", from: 0, limit: 9, page: {items: [$a, $d, $e], last_resource: 1, last_area: 2, has_more: false}}
        - {path: "r/x/*", from: 1, limit: 1, page: {items: [$d], last_resource: 0, last_area: 1, has_more: true}}
        - {path: "r/x/*", from: 3, limit: 9, page: {items: [], last_resource: 0, last_area: 2, has_more: false}}
        - {path: "r/*/*", from: 1, limit: 9, page: {items: [$b, $d, $e], last_realm: 3, has_more: false}}
        - {path: "r/**", from: 1, limit: 2, page: {items: [$b, $d], last_realm: 2, has_more: true}}
        - {path: "r/**", from: "18446744073709551615", limit: 9, page: {items: [], last_resource: 0, last_realm: "18446744073709551614", has_more: false}}
        - {path: "r/*/t", from: 0, limit: 9, page: {items: [$d], last_realm: 3, has_more: false}}
      var: row
      steps:
        - do: stream.read
          on: p1
          args: {selector: "stream://$row.path", from_offset: $row.from, limit: $row.limit, fingerprint: 1, watermark: 1}
          ok: {$variant: $no, page: $row.page}
  - {do: stream.read, on: p1, args: {selector: "stream://**", from_offset: 0, limit: 9}, ok: {page: {items: {$sorted: content.entry.global_offset}}}, save: {end: page.last_global}}
  - each:
      in:
        - {path: "**", items: [$a, $b, $c, $d, $e]}
        - {path: "*/*/*", items: [$a, $b, $c, $d, $e]}
        - {path: "*/x/*", items: [$a, $c, $d, $e]}
        - {path: "*/*/s", items: [$a, $b, $c, $e]}
        - {path: "*/y/s", items: [$b]}
      var: row
      steps:
        - do: stream.read
          on: p1
          args: {selector: "stream://$row.path", from_offset: 0, limit: 9}
          ok: {$variant: read_global, page: {items: $row.items, last_global: $end, has_more: false}}
  - each:
      in: [r/x, "r/x/**", "**/s", "*/**", "r/x/s/t", "r/__area__/s"]
      var: path
      steps:
        - {do: stream.read, on: p1, args: {selector: "stream://$path", from_offset: 0, limit: 1}, err: STREAM_INVALID_SELECTOR}
        - {do: stream.subscribe, on: p1, args: {selector: "stream://$path"}, err: STREAM_INVALID_SELECTOR}
        - {do: stream.unsubscribe, on: p1, args: {selector: "stream://$path"}, err: STREAM_INVALID_SELECTOR}
  - {do: stream.last, on: p1, args: {route: "stream://r/x/*"}, ok: {$exact: true}}
  - {do: stream.get_metadata, on: p1, args: {route: "stream://r/*/s"}, ok: {$exact: true}}
  - {do: stream.last, on: p1, args: {route: "stream://*/x/s"}, err: STREAM_INVALID_SELECTOR}
  - {do: stream.get_metadata, on: p1, args: {route: "stream://**"}, err: STREAM_INVALID_SELECTOR}
