id: ONE-EDIT
title: the method and the option that census.patch adds work against the patched broker
proves: [Q-01]
subject: client
time: real
needs: [methods]
vars: {Q: "queue://$REALM/jobs"}
steps:
  - connect: c1
  - each:
      in: [a, b, b, c]
      var: name
      steps:
        - {do: method.call, on: c1, args: {method: queue.send, values: {route: "$Q/$name", body: job, ready_max: "2"}}}
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $Q/b, body: job, ready_max: "2"}}, err: QUEUE_FULL}
  - do: method.call
    on: c1
    args: {method: queue.census, values: {selector: "$Q/*", page_size: "2"}}
    ok: {values: [{route: $Q/a, ready: "1"}, {route: $Q/b, ready: "2"}, {route: $Q/c, ready: "1"}]}
  - count: {link: c1, dir: up, message: queue.census, at: read, is: 2}
  - do: method.call
    on: c1
    args: {method: queue.census, values: {selector: "$Q/*", ready_min: "2"}}
    ok: {values: [{route: $Q/b, ready: "2", delayed: "0"}]}
