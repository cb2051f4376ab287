# yaml-language-server: $schema=../schema.json
id: STREAM-GLOBAL
title: a global read ends at the watermark of its first page, also after a restart, and its continuation fits nothing else
proves: [S-02, S-24, S-26]
refuses: [S-26]
codes: [STREAM_INVALID_READ_BOUND]
subject: broker
transports: [tcp]
time: virtual
vars: {all: "stream://**"}
steps:
  - peer: p1
  - each:
      in: [a, b, c, late]
      var: body
      steps:
        - {do: stream.read, on: p1, args: {selector: $all, from_offset: 0, limit: 1}, save: {first: page}}
        - {do: stream.begin, on: p1, args: {route: "stream://$body/a/s"}, save: {s: append_session}}
        - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 0, body: $body}}
        - {do: stream.commit, on: p1, args: {append_session: $s, sync: true}}
  - check: {value: $first, is: {items: [{content: {entry: {body: a}}}], has_more: true}}
  - set: {next: {$sum: [$first.last_global, 1]}, f: $first.fingerprint, w: $first.watermark}
  - restart_broker: b1
  - peer: p2
  - each:
      in:
        - {selector: "stream://*/a/*", from_offset: $next, limit: 1, fingerprint: $f, watermark: $w}
        - {selector: $all, from_offset: {$sum: [$next, 1]}, limit: 1, fingerprint: $f, watermark: $w}
        - {selector: $all, from_offset: $next, limit: 1, fingerprint: $f, watermark: {$sum: [$w, 1]}}
        - {selector: $all, from_offset: $next, limit: 1, fingerprint: 1, watermark: $w}
        - {selector: $all, from_offset: $next, limit: 1, fingerprint: $f}
        - {selector: $all, from_offset: $next, limit: 1, fingerprint: $f, watermark: $w, filter: {clauses: [{$variant: same, text: a}]}}
      var: args
      steps: [{do: stream.read, on: p2, args: $args, err: STREAM_INVALID_READ_BOUND}]
  - {mint: other, family: ops}
  - {peer: stranger, door: token, token: $other}
  - {do: stream.read, on: stranger, args: {selector: $all, from_offset: $next, limit: 1, fingerprint: $f, watermark: $w}, err: STREAM_INVALID_READ_BOUND}
  - do: stream.read
    on: p2
    args: {selector: "stream://*/*/*", from_offset: $next, limit: 9, fingerprint: $f, watermark: $w}
    ok: {page: {items: [{content: {entry: {body: b}}}, {content: {entry: {body: c}}}], has_more: false}}
    save: {last: page.last_global}
  - {do: stream.read, on: p2, args: {selector: $all, from_offset: {$sum: [$last, 1]}, limit: 9}, ok: {page: {items: [{content: {entry: {body: late}}}]}}}
