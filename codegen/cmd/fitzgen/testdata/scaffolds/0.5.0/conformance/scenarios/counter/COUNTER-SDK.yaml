# yaml-language-server: $schema=../schema.json
id: COUNTER-SDK
title: an SDK sets and reads values, and its subscription yields the matching changes in order
proves: [COUNTER-01, COUNTER-02]
subject: client
time: virtual
needs: [methods]
vars: {R: "counter://$REALM"}
steps:
  - connect: c1
  - {do: counter.subscribe, on: c1, as: s1, args: {selector: "$R/a/*"}}
  - {do: method.call, on: c1, args: {method: counter.put, values: {route: $R/a/x, value: "5"}}}
  - {do: method.call, on: c1, args: {method: counter.put, values: {route: $R/b/x, value: "6"}}}
  - {do: method.call, on: c1, args: {method: counter.put, values: {route: $R/a/x, value: "-7"}}}
  - {do: method.call, on: c1, args: {method: counter.get, values: {route: $R/a/x}}, ok: {values: "-7"}}
  - {do: sub.read, of: s1, args: {n: 2}, ok: {items: [{values: {route: $R/a/x, value: "5"}}, {values: {route: $R/a/x, value: "-7"}}]}}
