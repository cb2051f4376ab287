# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-HEADERS
title: readers get a record's type and headers, however it was appended
proves: [S-66]
refuses: [S-66]
transports: [tcp]
subject: client
time: virtual
needs: [stream, kv, workers, transfer, stream_control]
small_bodies: "it tests a size limit"
vars:
  S: "stream://$REALM/a/b"
  nearly_full: {$repeat: {text: "00", times: 65000}}
  long: {$repeat: {text: x, times: 1000}}
steps:
  - connect: c1
  - {connect: c2, args: {headers: {trace: hook}}}
  - {do: stream.append, on: c1, args: {route: $S, entries: [{bytes: "00"}, {bytes: "01", type: paid, headers: {k: v}}]}}
  - {do: stream.last, on: c1, args: {route: $S}, ok: {type: paid, headers: {$exact: true, k: v}}}
  - {do: stream.append, on: c2, args: {route: $S, entries: [{bytes: "02"}, {bytes: "03", headers: {trace: own}}]}}
  - {do: commit.apply, on: c2, args: {parts: [{kind: append, route: $S, bytes: "04", type: sent, headers: {k: v}}]}}
  - {do: stream.writer, on: c2, as: w, args: {route: $S, offset: 5}}
  - {do: stream.append, of: w, args: {entries: [{bytes: "05", headers: {k: v}}]}}
  # This body fits a record only without its headers.
  - {do: stream.append, on: c1, args: {route: $S, entries: [{bytes: $nearly_full, headers: {k: $long}}]}}
  - {do: stream.read, on: c1, as: r, args: {selector: "stream://$REALM/a/*"}}
  - do: sub.read
    of: r
    args: {n: 7}
    ok:
      items:
        - {bytes: "00", type: "", headers: {$len: 0}}
        - {bytes: "01", type: paid, headers: {$exact: true, k: v}}
        - {bytes: "02", headers: {$exact: true, trace: hook}}
        - {bytes: "03", headers: {$exact: true, trace: own}}
        - {bytes: "04", type: sent, headers: {$exact: true, trace: hook, k: v}}
        - {bytes: "05", headers: {$exact: true, trace: hook, k: v}}
        - {bytes: $nearly_full, headers: {k: $long}}
  - {do: stream.append, on: c1, args: {route: $S, entries: [{headers: {a: $long, b: $long, c: $long, d: $long}}]}, err: config.invalid}
  - {do: stream.info, on: c1, args: {route: $S}, ok: {next: 7}}
