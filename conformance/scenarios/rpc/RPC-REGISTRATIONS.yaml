# yaml-language-server: $schema=../schema.json
id: RPC-REGISTRATIONS
title: bad patterns, bad credit and registrations beyond a cap are refused
refuses: [P-04, W-93]
codes: [RPC_INVALID_SUBSCRIPTION_PATTERN, RPC_SUBSCRIPTION_LIMIT]
subject: broker
time: real
vars: {R: "rpc://$REALM"}
steps:
  - peer: w
  - each:
      in: ["$R/**/**", "$R/a*", "lease://a/b/c"]
      var: bad
      steps:
        - {do: rpc.subscribe_worker, on: w, args: {pattern: "$bad", max_concurrent: 1}, err: RPC_INVALID_SUBSCRIPTION_PATTERN}
        - {do: rpc.unsubscribe_worker, on: w, args: {pattern: "$bad"}, err: RPC_INVALID_SUBSCRIPTION_PATTERN}
  - each: {in: [0, {$sum: [$bound.rpc_worker_credit_max, 1]}], var: n, steps: [{do: rpc.subscribe_worker, on: w, args: {pattern: "$R/a", max_concurrent: $n}, err: RPC_INVALID_SUBSCRIPTION_PATTERN}]}
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/a", max_concurrent: $bound.rpc_worker_credit_max}}
  - repeat: {times: $bound.wildcard_subs_per_session_max, var: i, steps: [{do: rpc.subscribe_worker, on: w, args: {pattern: "$R/w$i/*", max_concurrent: 1}}]}
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/*", max_concurrent: 1}, err: RPC_SUBSCRIPTION_LIMIT}
  - {do: rpc.unsubscribe_worker, on: w, args: {pattern: "$R/*"}}
