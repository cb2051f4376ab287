# yaml-language-server: $schema=../schema.json
id: NOTICES-OVERFLOW
title: a slow reader loses the oldest notices, learns how many, and reads on
proves: [N-14]
refuses: [N-14]
subject: client
time: virtual
needs: [notice]
vars: {R: "notice://$REALM"}
steps:
  - connect: c1
  - {do: notice.subscribe, on: c1, as: s1, args: {selector: "$R/*", buffer: 3, paused: true}}
  - {do: notice.subscribe, on: c1, as: s2, args: {selector: "$R/*", buffer: 1, paused: true}}
  - repeat: {times: 8, var: i, steps: [{do: notice.publish, on: c1, args: {route: $R/n$i}}]}
  - {do: notice.flush, on: c1, ok: {refusals: []}}
  - {do: sub.read, of: s1, args: {n: 4}, ok: {items: [{gap: {reason: overflow, lost: 5}}, {route: $R/n6}, {route: $R/n7}, {route: $R/n8}]}}
  # A gap that is dropped is not forgotten.
  - cut: c1
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - repeat: {times: 4, steps: [{advance: {ms: 500}}]}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {do: notice.publish, on: c1, args: {route: $R/n9}}
  - {do: notice.flush, on: c1, ok: {refusals: []}}
  - {do: sub.read, of: s1, args: {n: 2}, ok: {items: [{gap: {reason: disconnected, lost: 0}}, {route: $R/n9}]}}
  - {do: sub.read, of: s2, args: {n: 2}, ok: {items: [{gap: {reason: disconnected, lost: 8}}, {route: $R/n9}]}}
