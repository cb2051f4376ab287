# yaml-language-server: $schema=../schema.json
id: NOTICES-RESTORED
title: a subscription comes back by itself with a gap, until it is refused for good
proves: [N-15]
refuses: [N-15]
codes: [NOTICE_SUBSCRIPTION_LIMIT]
subject: client
time: virtual
needs: [notice]
vars: {R: "notice://$REALM"}
steps:
  - connect: c1
  - {do: notice.subscribe, on: c1, as: s1, args: {selector: "$R/*"}}
  - {do: notice.publish, on: c1, args: {route: $R/a}}
  - {do: notice.flush, on: c1, ok: {refusals: []}}
  - restart_broker: b1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - repeat: {times: 4, steps: [{advance: {ms: 500}}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {do: sub.read, of: s1, args: {n: 2}, ok: {items: [{route: $R/a}, {gap: {reason: disconnected, lost: 0}}]}}
  # The first registration of the new broker has the id 1. That of another domain is none of ours.
  - {inject: c1, dir: down, message: session.sub_ended, value: {domain: 4, subscription_id: 1, code: 9101, dropped: 3, reason: slow}}
  - {do: notice.publish, on: c1, args: {route: $R/b}}
  - {do: sub.read, of: s1, args: {n: 1}, ok: {items: [{route: $R/b}]}}
  - answer: {link: c1, dir: up, message: notice.subscribe, form: refusal, value: {code: NOTICE_UNAUTHORIZED, message: refused}}
  - {inject: c1, dir: down, message: session.sub_ended, value: {domain: 5, subscription_id: 1, code: 9101, dropped: 3, reason: slow}}
  - settle: all
  - advance: {ms: 250}
  - {do: sub.read, of: s1, args: {n: 0}, ok: {items: []}}
  - advance: {s: 1}
  - {do: sub.read, of: s1, args: {n: 1}, ok: {items: [{gap: {reason: subscription_ended, lost: 3}}]}}
  - {inject: c1, dir: down, message: notice.notify, value: {subscription_id: 1, concrete_route: "$R/*", body: {$bytes: hi}}}
  - settle: all
  - advance: {s: 2}
  - {do: notice.publish, on: c1, args: {route: $R/c}}
  - {do: sub.read, of: s1, args: {n: 2}, ok: {items: [{gap: {reason: decode_error, lost: 0}}, {route: $R/c}]}}
  - answer: {link: c1, dir: up, message: notice.subscribe, form: refusal, value: {code: NOTICE_SUBSCRIPTION_LIMIT, message: refused}}
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - repeat: {times: 4, steps: [{advance: {ms: 500}}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 3}}
  - settle: all
  - advance: {s: 5}
  - {do: sub.read, of: s1, err: {code: notice.subscription_limit, class: SubscriptionLimit}}
