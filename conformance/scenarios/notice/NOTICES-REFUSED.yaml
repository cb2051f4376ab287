# yaml-language-server: $schema=../schema.json
id: NOTICES-REFUSED
title: flush reports each refusal once, by route as far as the broker names it and the client has room
proves: [N-13]
refuses: [N-13, N-14]
codes: [NOTICE_UNAUTHORIZED]
auth: [token]
auth_reason: it is about tokens
subject: client
time: virtual
needs: [notice]
vars: {R: "notice://$REALM"}
steps:
  - {mint: some, permissions: ["$R/open#write"]}
  - {connect: c1, args: {token: $some}}
  - {do: notice.subscribe, on: c1, as: s1, args: {selector: "$R/**"}, err: {code: notice.unauthorized, class: Unauthorized}}
  - set: {long: {$repeat: {text: x, times: $bound.error_message_max}}}
  # Once the client has the first rejection, a second publish to that route fails at once (N-19).
  - hold: {link: c1, dir: down, message: notice.publish, as: rejections}
  - each: {in: [a, open, "b: c", a, $long], var: leaf, steps: [{do: notice.publish, on: c1, args: {route: $R/$leaf}}]}
  - lift: rejections # the first may still be on its way
  - do: notice.flush
    on: c1
    ok: {refusals: [{route: $R/a, code: notice.unauthorized, count: 2}, {route: "$R/b: c", count: 1}, {route: "", count: 1}]}
  - {do: notice.flush, on: c1, ok: {refusals: []}}
  - repeat: {times: {$sum: [$bound.sdk_refusals_max, 3]}, var: i, steps: [{do: notice.publish, on: c1, args: {route: $R/r$i}}]}
  - {do: notice.flush, on: c1, ok: {refusals: {$len: {$sum: [$bound.sdk_refusals_max, 1]}}}, save: {all: refusals}}
  - check: {value: $all, is: {$contains: {route: "", code: notice.unauthorized, count: 3}}}
