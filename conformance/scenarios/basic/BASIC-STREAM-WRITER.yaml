# yaml-language-server: $schema=../schema.json
id: BASIC-STREAM-WRITER
title: a writer appends only at the offset that it expects
proves: [S-60]
refuses: [S-60]
codes: [STREAM_CONCURRENCY_CONFLICT]
subject: client
time: real
first_level: stream
needs: [stream]
budget_ms: 30000
vars: {R: "stream://$REALM/a/b"}
steps:
  - connect: c1
  - {do: stream.writer, on: c1, as: w1, args: {route: $R, offset: 0}}
  - {do: stream.append, of: w1, args: {entries: [{bytes: "00"}, {bytes: "01"}]}, ok: {offset: 0, next: 2}}
  - {do: stream.append, of: w1, args: {entries: [{bytes: "02"}]}, ok: {offset: 2, next: 3}}
  - {do: stream.append, on: c1, args: {route: $R, entries: [{bytes: "03"}]}, ok: {offset: 3}}
  - {do: stream.append, of: w1, args: {entries: [{bytes: "04"}]}, err: STREAM_CONCURRENCY_CONFLICT}
  - {do: stream.info, on: c1, args: {route: $R}, ok: {first: 0, next: 4}}
