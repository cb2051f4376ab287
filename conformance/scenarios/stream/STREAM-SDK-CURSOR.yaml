# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-CURSOR
title: a cursor continues after its record in every SDK, and any other string is rejected
proves: [S-67]
refuses: [S-67]
subject: client
time: virtual
needs: [stream]
vars: {R: "stream://$REALM/a/b", A: "stream://$REALM/a/*"}
steps:
  - connect: c1
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "00"}, {bytes: "01"}, {type: noise}]}}
  - {do: stream.read, on: c1, as: s1, args: {selector: $R, from_end: true}}
  - {do: sub.read, of: s1, ok: {ended: true}}
  - {do: stream.position, of: s1, save: {id: data_id}}
  - each:
      in:
        - {selector: $R, cursor: "", items: [{bytes: "00", cursor: "${id}-1@$R"}, {bytes: "01", cursor: "${id}-2@$R"}]}
        - {selector: $R, cursor: "${id}-1@$R", items: [{bytes: "01", cursor: "${id}-2@$R"}]}
        - {selector: $R, cursor: "1", items: [{bytes: "01", cursor: "${id}-2@$R"}]}
        - {selector: $R, cursor: "${id}-3@$R", items: []}
        - {selector: $A, cursor: "0", items: [{cursor: "${id}-1@$A"}, {cursor: "${id}-2@$A"}]}
        - {selector: $A, cursor: "${id}-0@$A", items: [{cursor: "${id}-1@$A"}, {cursor: "${id}-2@$A"}]}
      var: row
      steps:
        - {do: stream.read, on: c1, as: s2, args: {selector: $row.selector, cursor: $row.cursor, except_types: [noise]}}
        - {do: sub.read, of: s2, args: {n: 9}, ok: {items: $row.items}}
        - {do: sub.read, of: s2, ok: {ended: true}}
        - {do: stream.position, of: s2, ok: {position: 3, cursor: "${id}-3@${row.selector}"}}
  # Before its first reply a reader has the cursor that it began with.
  - each:
      in:
        - {args: {selector: $R}, cursor: ""}
        - {args: {selector: $R, from: 2}, cursor: "2"}
        - {args: {selector: $R, cursor: "18446744073709551615-1@$R"}, cursor: "18446744073709551615-1@$R"}
      var: row
      steps:
        - answer: {link: c1, dir: up, message: stream.fetch, form: refusal, value: {code: STREAM_UNAUTHORIZED, message: denied}}
        - {do: stream.read, on: c1, as: s3, args: $row.args}
        - {do: sub.read, of: s3, err: STREAM_UNAUTHORIZED}
        - {do: stream.position, of: s3, ok: {cursor: $row.cursor}}
  - mark: invalid
  - each:
      in:
        - "${id}-1@$A"
        - "${id}-1"
        - "${id}@$R"
        - "${id}-1-2@$R"
        - "${id}-@$R"
        - "${id}-18446744073709551616@$R"
        - "0-1@$R"
        - "18446744073709551616"
        - "-1"
        - "+1"
        - " 1"
        - "1_0"
        - "1.0"
        - "0x1"
      var: cursor
      steps:
        - {do: stream.read, on: c1, as: s4, args: {selector: $R, cursor: $cursor}}
        - {do: sub.read, of: s4, err: config.invalid}
  - count: {link: c1, dir: up, message: stream.fetch, since: invalid, is: 0}
