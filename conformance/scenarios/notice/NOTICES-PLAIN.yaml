# yaml-language-server: $schema=../schema.json
id: NOTICES-PLAIN
title: a client publishes bytes unchanged and in order, without labels, and refuses itself what no broker would take
proves: [N-12, N-13, N-14, W-53]
refuses: [N-12]
codes: [config.invalid]
subject: client
time: virtual
needs: [notice]
vars: {R: "notice://$REALM"}
steps:
  - connect: c1
  - {do: notice.flush, on: c1, ok: {refusals: []}}
  - {do: notice.subscribe, on: c1, as: s1, args: {selector: "$R/**"}}
  - {do: notice.publish, on: c1, args: {route: $R/a/b/c/d/e, bytes: "00ff0a"}}
  - {do: notice.publish, on: c1, args: {route: $R}}
  - {do: notice.flush, on: c1, ok: {refusals: []}}
  - {do: sub.read, of: s1, args: {n: 2}, ok: {items: [{route: $R/a/b/c/d/e, bytes: "00ff0a", gap: {$absent: true}}, {route: $R, bytes: ""}]}}
  - {do: notice.publish, on: c1, args: {route: "$R/*"}, err: config.invalid}
  - {do: notice.publish, on: c1, args: {route: $R, bytes: {$repeat: {text: "00", times: $bound.notice_body_max}}},
     err: {code: config.invalid, message: {$contains: store the payload in KV and publish its key}}}
  - {do: notice.subscribe, on: c1, as: s2, args: {selector: "lease://a/b/c"}, err: config.invalid}
  - count: {link: c1, dir: up, message: notice.publish, label: 0, is: 2}
  - count: {link: c1, dir: up, message: notice.unsubscribe, where: {subscription_id: 0}, is: 1}
  - {do: client.close, on: c1}
  - {do: sub.read, of: s1, err: {code: sub.lost, reason: client_closed}}
  - {do: notice.publish, on: c1, args: {route: $R}, err: conn.closed}
  - {do: notice.flush, on: c1, err: conn.closed}
