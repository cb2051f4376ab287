# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-FILTER
title: conditions on the type choose records, and the position moves over the others
proves: [S-61]
subject: client
time: virtual
needs: [stream]
vars: {R: "stream://$REALM/a/b"}
steps:
  - connect: c1
  - do: stream.append
    on: c1
    args:
      route: $R
      entries: [{bytes: "00", type: a.x}, {bytes: "01"}, {bytes: "02", type: a.y}, {bytes: "03", type: b}, {bytes: "04", type: c}, {bytes: "05", type: c}]
  - each:
      in:
        - {args: {selector: $R, types: [b, a.x]}, items: [{bytes: "00", position: 1}, {bytes: "03", position: 4}]}
        - {args: {selector: "stream://$REALM/a/*", except_types: [c, "", a.x], page_size: 1}, items: [{bytes: "02", position: 3}, {bytes: "03", position: 4}]}
        - {args: {selector: "stream://**", type_prefix: a., page_size: 1}, items: [{bytes: "00", position: 1}, {bytes: "02", position: 3}]}
        - {args: {selector: $R, types: [a.x, a.y, b], except_types: [a.x], type_prefix: a.}, items: [{bytes: "02", position: 3}]}
        - {args: {selector: $R, types: [none]}, items: []}
      var: row
      steps:
        - {do: stream.read, on: c1, as: s1, args: $row.args}
        - {do: sub.read, of: s1, args: {n: 9}, ok: {items: $row.items}}
        - {do: stream.position, of: s1, ok: {position: 6}}
