# yaml-language-server: $schema=../schema.json
id: NOTICE-CAPS
title: bad patterns and registrations beyond a cap are refused
refuses: [N-01, W-93]
codes: [NOTICE_INVALID_PATTERN, NOTICE_SUBSCRIPTION_LIMIT, NOTICE_BUSY]
time: virtual
broker: {settings: {limits: {subs_per_family_max: 130}}}
subject: broker
vars: {R: "notice://$REALM"}
steps:
  - peer: p1
  - each:
      in: ["$R/**/**", "$R/a*", "lease://a/b/c"]
      var: bad
      steps: [{do: notice.subscribe, on: p1, args: {pattern: $bad}, err: NOTICE_INVALID_PATTERN}]
  - {send: p1, hex: "ff01f6 0001 00"}
  - {expect: p1, message: notice.unsubscribe, where: {code: NOTICE_INVALID_PATTERN}}
  - {send: p1, hex: "ff01f7 0001 00"}
  - {expect: p1, message: notice.unsubscribe_all, where: {code: NOTICE_INVALID_PATTERN}}
  - repeat: {times: $bound.wildcard_subs_per_session_max, var: i, steps: [{do: notice.subscribe, on: p1, args: {pattern: "$R/w$i/**"}}]}
  - {do: notice.subscribe, on: p1, args: {pattern: "$R/*"}, err: NOTICE_SUBSCRIPTION_LIMIT}
  - {do: lease.subscribe, on: p1, args: {selector: "lease://$REALM/**"}}
  - each: {in: ["w1/**", a, b], var: path, steps: [{do: notice.subscribe, on: p1, args: {pattern: "$R/$path"}}]}
  - {do: notice.subscribe, on: p1, args: {pattern: $R/c}, err: NOTICE_BUSY}
