# yaml-language-server: $schema=../schema.json
id: STREAM-PLAIN
title: without negotiation successes have exactly their bytes, and the form of an error follows label and setting
proves: [C-09, C-29, C-30, C-58, S-19, S-32]
refuses: [C-09, C-58]
subject: broker
time: real
brokers: {b2: {settings: {stream_error_form: plain}}}
vars: {R: "stream://$REALM/a/s"}
steps:
  - {peer: old, negotiate: false, labels: false}
  - {peer: labelled, negotiate: false}
  - {peer: helped, negotiate: false, to: b2}
  - {peer: negotiated, to: b2}
  - {do: stream.read, on: old, args: {selector: $R, from_offset: 0, limit: 1}}
  - {do: stream.last, on: old, args: {route: $R}}
  - {do: stream.begin, on: old, args: {route: $R}, save: {s: append_session}}
  - {do: stream.append, on: old, args: {append_session: $s, expected_offset: 0, body: x}}
  - {do: stream.commit, on: old, args: {append_session: $s, sync: false}}
  - each:
      in: [{message: read, value: 21}, {message: last, value: 1}, {message: begin, value: 13}, {message: append, value: 13}, {message: commit, value: 5}]
      var: row
      steps: [{set: {name: "stream.$row.message"}}, {count: {peer: old, dir: down, message: $name, size: {$sum: [5, $row.value]}, is: 1}}]
  - each:
      in: [{on: old, form: plain}, {on: labelled, form: stream_coded}, {on: helped, form: plain}, {on: negotiated, form: coded}]
      var: row
      steps:
        - {do: stream.commit, on: $row.on, args: {append_session: $s, sync: true}, err: {envelope: $row.form}}
        - {do: stream.begin, on: $row.on, args: {route: "stream://a"}, err: {envelope: $row.form}}
        - {do: stream.subscribe, on: $row.on, args: {selector: "stream://a"}, err: {envelope: $row.form}}
        - {do: stream.read, on: $row.on, args: {selector: "stream://a", from_offset: 0, limit: 1}, err: {envelope: coded}}
