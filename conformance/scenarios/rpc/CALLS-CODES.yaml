# yaml-language-server: $schema=../schema.json
id: CALLS-CODES
title: every code of the RPC domain is a typed error, and none makes a client call again
proves: [E-02, P-11]
refuses: [P-11]
codes: [RPC_BACKEND_ERROR, RPC_BACKPRESSURE, RPC_CORRELATION_NOT_FOUND, RPC_DUPLICATE_CORRELATION, RPC_INVALID_ROUTE, RPC_INVALID_SEQUENCE, RPC_INVALID_SUBSCRIPTION_PATTERN, RPC_ROUTE_NOT_REGISTERED, RPC_SUBSCRIPTION_LIMIT, RPC_TIMEOUT, RPC_UNAUTHORIZED, RPC_WORKER_NOT_FOUND, RPC_WRONG_WORKER]
subject: client
time: virtual
needs: [rpc]
vars: {R: "rpc://$REALM"}
steps:
  - connect: c1
  - peer: w
  - {do: rpc.subscribe_worker, on: w, args: {pattern: "$R/a", max_concurrent: 9, ext: {cancellation: true}}}
  - each:
      in:
        - {number: "1771", code: RPC_TIMEOUT, class: RpcError, retry: backoff, outcome: unknown}
        - {number: "1772", code: RPC_WORKER_NOT_FOUND, class: RpcError, retry: backoff, outcome: unknown}
        - {number: "1773", code: RPC_BACKPRESSURE, class: BrokerUnavailable, retry: backoff, outcome: rejected}
        - {number: "1774", code: RPC_ROUTE_NOT_REGISTERED, class: RpcError, retry: backoff, outcome: rejected}
        - {number: "1775", code: RPC_CORRELATION_NOT_FOUND, class: RpcError, retry: never, outcome: rejected}
        - {number: "1776", code: RPC_INVALID_SEQUENCE, class: RpcError, retry: never, outcome: unknown}
        - {number: "1777", code: RPC_DUPLICATE_CORRELATION, class: RpcError, retry: never, outcome: rejected}
        - {number: "1778", code: RPC_WRONG_WORKER, class: RpcError, retry: never, outcome: rejected}
        - {number: "1779", code: RPC_UNAUTHORIZED, class: Unauthorized, retry: never, outcome: rejected}
        - {number: "177a", code: RPC_BACKEND_ERROR, class: RpcError, retry: never, outcome: unknown}
        - {number: "177b", code: RPC_INVALID_ROUTE, class: RpcError, retry: never, outcome: rejected}
        - {number: "177c", code: RPC_INVALID_SUBSCRIPTION_PATTERN, class: SelectorInvalid, retry: never, outcome: rejected}
        - {number: "177d", code: RPC_SUBSCRIPTION_LIMIT, class: SubscriptionLimit, retry: never, outcome: rejected}
      var: row
      steps:
        - {start: rpc.call, on: c1, call: one, args: {route: $R/a}}
        - {expect: w, message: rpc.invoke, save: {x: call_id}}
        - {send: w, message: rpc.response, value: {call_id: $x, sequence: 0, last: true, body: {$hex: "01 0000${row.number} 00000002 6869"}}}
        - {join: one, err: {code: $row.code, class: $row.class, retry: $row.retry, outcome: $row.outcome, wire: true, text: hi}}
