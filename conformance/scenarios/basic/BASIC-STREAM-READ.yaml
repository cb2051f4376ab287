# yaml-language-server: $schema=../schema.json
id: BASIC-STREAM-READ
title: appended records are read in order over all pages, from the start or from a position
proves: [S-60, S-61]
subject: client
time: real
first_level: stream
needs: [stream]
budget_ms: 30000
vars: {R: "stream://$REALM/a/b"}
steps:
  - connect: c1
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "00", metadata: "0f"}, {bytes: "01"}]}, ok: {offset: 0}}
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "02"}]}, ok: {offset: 2}}
  - {do: stream.read, on: c1, as: s1, args: {selector: $R, page_size: 2}}
  - {do: sub.read, of: s1, args: {n: 9}, ok: {items: [{route: $R, offset: 0, bytes: "00", metadata: "0f"}, {offset: 1, bytes: "01"}, {offset: 2, bytes: "02"}]}}
  - {do: stream.read, on: c1, as: s2, args: {selector: $R, from: 2}}
  - {do: sub.read, of: s2, args: {n: 9}, ok: {items: [{offset: 2}]}}
  - {do: stream.last, on: c1, args: {route: $R}, ok: {offset: 2, bytes: "02"}}
