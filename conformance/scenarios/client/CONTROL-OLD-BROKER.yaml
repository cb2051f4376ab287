# yaml-language-server: $schema=../schema.json
id: CONTROL-OLD-BROKER
title: without the capabilities for headers, consumers and held keys, only the calls that need them fail
proves: [K-38, K-39, S-66, S-95, P-47]
refuses: [K-38, K-39, S-66, S-95, P-47]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [kv, stream, rpc, workers, kv_control, stream_control]
small_bodies: "it tests capabilities, whatever the body"
vars: {K: "kv://$REALM/a/b", S: "stream://$REALM/a/b", P: "rpc://$REALM/a", old: {code: conn.unsupported, wire: false}}
steps:
  - {link: c1, hides: [kv_control, stream_control, call_headers]}
  - {connect: c1, args: {headers: {trace: hook}}}
  - {do: kv.get_many, on: c1, args: {route: $K, keys: ["0a"]}, err: $old}
  - {do: kv.hold, on: c1, as: h, args: {route: $K, key: "0a", ttl_ms: 30000}, err: $old}
  - {do: commit.apply, on: c1, args: {parts: [{kind: increment, route: $K, key: "0a", amount: 1}]}, err: $old}
  - {start: kv.run, on: c1, as: t, call: update, args: {route: $K}}
  - event: {of: t, ev: kv.body}
  - {do: kv.put, of: t, args: {key: "0a", ttl_ms: 2000}, err: $old}
  - {do: kv.finish, of: t, args: {fail: unsupported}}
  - {join: update, any: true}
  - {do: stream.consume, on: c1, as: k, args: {selector: $S, queue: "queue://$REALM/a/b"}, err: $old}
  - {do: stream.append, on: c1, args: {route: $S, entries: [{headers: {k: v}}]}, err: $old}
  - {do: commit.apply, on: c1, args: {parts: [{kind: append, route: $S, headers: {k: v}}]}, err: $old}
  - {do: rpc.call, on: c1, args: {route: $P, headers: {k: v}}, err: $old}
  # The hook's headers stay behind.
  - {do: stream.append, on: c1, args: {route: $S, entries: [{bytes: "01"}]}, ok: {offset: 0}}
  - {do: commit.apply, on: c1, args: {parts: [{kind: append, route: $S, bytes: "02"}]}, ok: {results: [1]}}
  - {do: stream.last, on: c1, args: {route: $S}, ok: {bytes: "02", headers: {$len: 0}}}
  - {do: rpc.serve, on: c1, as: w, args: {selector: $P}}
  - {start: rpc.call, on: c1, args: {route: $P}, call: plain}
  - event: {of: w, ev: rpc.request, where: {headers: {$len: 0}}}
  - {do: rpc.finish, of: w, args: {request: 1, bytes: "01"}}
  - join: plain
  - {do: client.status, on: c1, ok: {state: ready, sessions: 1}}
