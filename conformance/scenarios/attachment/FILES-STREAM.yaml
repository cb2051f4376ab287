# yaml-language-server: $schema=../schema.json
id: FILES-STREAM
title: every read of a stream names its files, and a page for a client without transfer ends before a large body
proves: [T-23]
refuses: [T-23]
codes: [ATTACHMENT_UNSUPPORTED]
subject: broker
time: real
vars: {S: "stream://$REALM/a/s"}
steps:
  - {peer: p, capabilities: [lifecycle, transfer]}
  - peer: old
  - {do: attachment.create, on: p, args: {route: $S, pipe: false}, save: {a: id, key: key}}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 1755800200, data: attached}}
  - {do: attachment.create, on: p, args: {route: $S, pipe: false}, save: {b: id, key: key}}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 1500195262, data: large}}
  - set: {body: {index: 0, is_body: true, id: $b, size: 5}, attached: {index: 0, is_body: false, id: $a, size: 8}}
  - set: {records: [{body: one, metadata: "", discriminator: d}, {body: two, metadata: "", discriminator: ""}]}
  - {do: stream.append_batch, on: p, args: {route: $S, records: $records, sync: true, wait: 0, files: [$attached]}}
  - {do: stream.begin, on: p, args: {route: $S}, save: {session: append_session}}
  - {do: stream.append, on: p, args: {append_session: $session, expected_offset: 2, body: "", metadata: m, files: [$body]}}
  - {do: stream.commit, on: p, args: {append_session: $session, sync: true}}
  - set: {both: [$attached, {index: 2, is_body: true, id: $b, size: 5}]}
  - each:
      in: [$S, "stream://$REALM/a/*"]
      var: selector
      steps:
        - {do: stream.read, on: p, args: {selector: $selector, from_offset: 0, limit: 9}, ok: {page: {items: {$len: 3}}, files: $both}}
        - do: stream.fetch
          on: p
          args: {selector: $selector, position: 0, limit: 9, wait: 0, known_end: 0, fail_on_removed: false}
          ok: {records: [{body: one}, {body: two}, {body: "", metadata: m}], files: $both}
        - do: stream.read
          on: old
          args: {selector: $selector, from_offset: 0, limit: 9}
          ok: {page: {items: {$len: 2}, has_more: true}, files: {$absent: true}}
        - {do: stream.read, on: old, args: {selector: $selector, from_offset: 2, limit: 9}, err: ATTACHMENT_UNSUPPORTED}
        - do: stream.fetch
          on: old
          args: {selector: $selector, position: 0, limit: 9, wait: 0, known_end: 0, fail_on_removed: false}
          ok: {next: 2, records: [{body: one}, {body: two}]}
        - do: stream.fetch
          on: old
          args: {selector: $selector, position: 2, limit: 9, wait: 5000, known_end: 0, fail_on_removed: false}
          err: ATTACHMENT_UNSUPPORTED
  - {do: stream.last, on: p, args: {route: $S}, ok: {entry: {resource_offset: 2}, files: [$body]}}
  - {do: stream.last, on: old, args: {route: $S}, err: ATTACHMENT_UNSUPPORTED}
