# yaml-language-server: $schema=../schema.json
id: NOTICES-DROPPED
title: what the broker drops is a gap at its place, also when no notice follows
proves: [N-14, N-16]
subject: client
time: virtual
needs: [notice]
broker: {settings: {limits: {session_notify_bytes_max: 8192}}}
vars: {R: "notice://$REALM"}
steps:
  - connect: c1
  - {do: notice.subscribe, on: c1, as: s1, args: {selector: "$R/*"}}
  - set: {large: {$repeat: {text: "00", times: 8192}}}
  - each: {in: ["01", $large, $large, "02", $large], var: body, steps: [{do: notice.publish, on: c1, args: {route: $R/a, bytes: $body}}]}
  - {do: notice.flush, on: c1, ok: {refusals: []}}
  - advance: {ms: {$sum: [$bound.notice_lost_retry_ms, 10]}}
  - do: sub.read
    of: s1
    args: {n: 4}
    ok: {items: [{bytes: "01"}, {gap: {reason: overflow, lost: 2}}, {bytes: "02"}, {gap: {reason: overflow, lost: 1}}]}
  - count: {link: c1, dir: up, message: notice.subscribe, is: 1}
