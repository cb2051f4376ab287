# yaml-language-server: $schema=../schema.json
id: STREAM-RETENTION
title: records go from the front by age and by bytes, their offsets still move the cursor, and none is used again
proves: [S-29, S-34]
refuses: [S-29]
subject: broker
transports: [tcp]
time: virtual
broker: {settings: {stream_retention: {"stream://r/**": age=20s, "stream://r/aged/*": age=10s, "stream://r/sized/*": bytes=2500}, limits: {session_idle_ms: 600000}}}
vars: {A: "stream://r/aged/s", B: "stream://r/sized/s", K: "stream://kept/a/s", body: {$repeat: {text: x, times: 1000}}}
steps:
  - peer: p1
  - each:
      in: [0, 1, 2]
      var: offset
      steps:
        - each:
            in: [$A, $B, $K]
            var: route
            steps:
              - {do: stream.begin, on: p1, args: {route: $route}, save: {s: append_session}}
              - {do: stream.append, on: p1, args: {append_session: $s, expected_offset: $offset, body: $body}}
              - {do: stream.commit, on: p1, args: {append_session: $s, sync: true}}
        - advance: {s: 3}
  - {do: stream.get_metadata, on: p1, args: {route: $B}, ok: {metadata: {first: 1, last: 2, record_count: 2, ttl_seconds: 20}}}
  - advance: {ms: 999}
  - {do: stream.read, on: p1, args: {selector: $A, from_offset: 0, limit: 9}, ok: {page: {items: {$len: 3}}}}
  - advance: {ms: 2}
  - {do: stream.read, on: p1, args: {selector: $A, from_offset: 0, limit: 1}, ok: {page: {items: [{content: {entry: {resource_offset: 1}}}], has_more: true}}}
  - advance: {s: 60}
  - {do: stream.last, on: p1, args: {route: $A}, ok: {$exact: true}}
  - {do: stream.read, on: p1, args: {selector: "stream://r/**", from_offset: 0, limit: 9}, ok: {page: {items: [], last_realm: 5, has_more: false}}}
  - restart_broker: b1
  - peer: p2
  - {do: stream.get_metadata, on: p2, args: {route: $A}, ok: {metadata: {first: {$absent: true}, last: 2, record_count: 0, ttl_seconds: 10}}}
  - {do: stream.begin, on: p2, args: {route: $A}, save: {s: append_session}}
  - {do: stream.append, on: p2, args: {append_session: $s, expected_offset: 3, body: new}}
  - {do: stream.commit, on: p2, args: {append_session: $s, sync: true}}
  - do: stream.read
    on: p2
    args: {selector: "stream://**", from_offset: 0, limit: 9}
    ok: {page: {items: [{concrete_route: $K}, {concrete_route: $K}, {concrete_route: $K}, {content: {entry: {resource_offset: 3, area_offset: 3, realm_offset: 6}}}]}}
