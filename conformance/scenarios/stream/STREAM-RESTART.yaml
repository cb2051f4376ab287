# yaml-language-server: $schema=../schema.json
id: STREAM-RESTART
title: a killed broker has what was committed with sync and what a reader has seen, and its offsets go on
proves: [S-17, S-18, S-33, ST-01, ST-03]
subject: broker
transports: [tcp]
time: virtual
vars: {R: "stream://$REALM/a"}
steps:
  - peer: p1
  - {do: stream.begin, on: p1, args: {route: $R/open}, save: {s: append_session}}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 0, body: uncommitted}}
  - {do: stream.begin, on: p1, args: {route: $R/s}, save: {s: append_session}}
  - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: 0, body: sync}}
  - {do: stream.commit, on: p1, args: {append_session: $s, sync: true}}
  - restart_broker: b1
  - peer: p2
  - {do: stream.begin, on: p2, args: {route: $R/s}, save: {s: append_session}}
  - {do: stream.append, on: p2, args: {append_session: $s, expected_offset: 1, body: seen}}
  - {do: stream.commit, on: p2, args: {append_session: $s, sync: false}}
  - {do: stream.last, on: p2, args: {route: $R/s}, ok: {entry: {body: seen}}}
  - restart_broker: b1
  - peer: p3
  - {do: stream.begin, on: p3, args: {route: $R/open}, save: {s: append_session}}
  - {do: stream.append, on: p3, args: {append_session: $s, expected_offset: 0, body: new}}
  - {do: stream.commit, on: p3, args: {append_session: $s, sync: true}}
  - do: stream.read
    on: p3
    args: {selector: "stream://**", from_offset: 0, limit: 9}
    ok:
      page:
        items:
          - {content: {entry: {body: sync, resource_offset: 0, area_offset: 0, realm_offset: 0}}}
          - {content: {entry: {body: seen, resource_offset: 1, area_offset: 1, realm_offset: 1}}}
          - {content: {entry: {body: new, resource_offset: 0, area_offset: 2, realm_offset: 2}}}
