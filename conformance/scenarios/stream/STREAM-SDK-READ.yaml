# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-READ
title: a read yields the records of all pages with positions on the axis of its selector
proves: [S-61]
refuses: [S-61]
subject: client
time: virtual
needs: [stream]
vars: {S: "stream://$REALM"}
steps:
  - connect: c1
  - {do: stream.append, on: c1, args: {route: "${S}x/a/b", entries: [{bytes: "00"}]}}
  - {do: stream.append, on: c1, args: {route: $S/z/b, entries: [{bytes: "01"}]}}
  - {do: stream.append, on: c1, args: {route: $S/a/c, entries: [{bytes: "02"}]}}
  - {do: stream.append, on: c1, args: {route: $S/a/b, entries: [{bytes: "03"}, {bytes: "04", metadata: "0f"}]}}
  - {do: stream.append, on: c1, args: {route: $S/a/c, entries: [{bytes: "05"}]}}
  - each:
      in:
        - {selector: $S/a/b, from: 0, end: 2, items: [{bytes: "03", position: 1}, {bytes: "04", position: 2}]}
        - {selector: "$S/a/*", from: 2, end: 4, items: [{bytes: "04", position: 3}, {bytes: "05", position: 4}]}
        - {selector: "$S/*/b", from: 0, end: 5, items: [{bytes: "01", position: 1}, {bytes: "03", position: 3}, {bytes: "04", position: 4}]}
        - {selector: "$S/**", from: 3, end: 5, items: [{bytes: "04", position: 4}, {bytes: "05", position: 5}]}
        - {selector: "stream://*/a/b", from: 0, end: 6, items: [{bytes: "00", position: 1}, {bytes: "03", position: 4}, {bytes: "04", position: 5}]}
        - selector: "stream://**"
          from: 4
          end: 6
          items: [{route: $S/a/b, offset: 1, area_offset: 2, realm_offset: 3, global_offset: 4, metadata: "0f"}, {bytes: "05", metadata: ""}]
      var: row
      steps:
        - {do: stream.read, on: c1, as: s1, args: {selector: $row.selector, from: $row.from, page_size: 1}}
        - {do: sub.read, of: s1, args: {n: 9}, ok: {items: $row.items}}
        - {do: sub.read, of: s1, ok: {ended: true}}
        - {do: stream.position, of: s1, ok: {position: $row.end}}
  # Where there is nothing the position stays.
  - each:
      in: [{selector: $S/no/log, from: 0}, {selector: "$S/no/*", from: 0}, {selector: $S/a/b, from: 2}, {selector: "stream://**", from: 6}]
      var: row
      steps:
        - {do: stream.read, on: c1, as: s2, args: $row}
        - {do: sub.read, of: s2, ok: {items: [], ended: true}}
        - {do: stream.position, of: s2, ok: {position: $row.from}}
  - each:
      in:
        - {selector: "$S/a/**"}
        - {selector: $S/a/b, page_size: {$sum: [$bound.stream_read_items_max, 1]}}
        - {selector: $S/a/b, except_types: {$list: {times: {$sum: [$bound.stream_filter_clauses_max, 1]}, var: i, value: "t$i"}}}
      var: row
      steps:
        - {do: stream.read, on: c1, as: s3, args: $row}
        - {do: sub.read, of: s3, err: config.invalid}
