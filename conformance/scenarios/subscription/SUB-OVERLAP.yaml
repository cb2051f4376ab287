# yaml-language-server: $schema=../schema.json
id: SUB-OVERLAP
title: registrations that overlap are told separately, each once and with the route itself
proves: [L-71, W-92, W-94, R-40, AC-S01, AC-S05]
subject: broker
time: real
labels: [on, off]
vars:
  # the realm is an area too, so that a pattern matches through several masks
  R: "lease://$REALM/$REALM/a"
steps:
  - peer: p1
  - peer: p2
  - set: {last: 0}
  - each:
      in: [$R, "lease://$REALM/$REALM/*", "lease://$REALM/*/*", "lease://**/$REALM/**", "lease://$REALM/**/a", "lease://*/$REALM/a"]
      var: selector
      steps:
        - do: lease.subscribe
          on: p1
          args: {selector: $selector}
          ok: {subscription_id: {$min: {$sum: [$last, 1]}}}
          save: {last: subscription_id}
  - each:
      in: ["lease://$REALM/$REALM/b", "lease://$REALM/b/*", "lease://$REALM/$REALM/a/", "lease://*/$REALM/b"]
      var: selector
      steps:
        - do: lease.subscribe
          on: p1
          args: {selector: $selector}
          any: true
  - do: lease.acquire
    on: p2
    args: {route: $R, owner_id: w2, ttl: 60}
    ok: {kind: acquired}
  - do: lease.query
    on: p1
    args: {route: $R}
  - count: {peer: p1, dir: down, message: lease.notify, where: {route: $R, payload_length: 0}, is: 6}
  - count: {peer: p1, dir: down, message: lease.notify, is: 6}
  # other sessions take ids in between, so each id is looked up by subscribing again
  - each:
      in: [$R, "lease://$REALM/$REALM/*", "lease://$REALM/*/*", "lease://**/$REALM/**", "lease://$REALM/**/a", "lease://*/$REALM/a"]
      var: selector
      steps:
        - do: lease.subscribe
          on: p1
          args: {selector: $selector}
          save: {id: subscription_id}
        - count: {peer: p1, dir: down, message: lease.notify, where: {subscription_id: $id}, is: 1}
