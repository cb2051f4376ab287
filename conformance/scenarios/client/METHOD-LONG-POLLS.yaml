# yaml-language-server: $schema=../schema.json
id: METHOD-LONG-POLLS
title: a generated long poll is not in flight, has its wait added to its time limit, and is cancelled in the broker
proves: [W-57]
only_with: long_polls
transports: [tcp]
auth: [anonymous]
auth_reason: "METHOD-CALLS sends the same requests with a JWT"
subject: client
time: virtual
needs: [methods]
steps:
  - {link: c1, announces: $capabilities}
  - {connect: c1, args: {in_flight: 1, request_timeout_ms: 1000}}
  # The link plays a broker that parks the request, so that the real one need not know the operation.
  - drop: {link: c1, dir: up, message: session.cancel, times: 0}
  - each:
      in: $long_polls
      var: m
      steps:
        - drop: {link: c1, dir: up, message: $m.message, times: 0, as: parking}
        - mark: asking
        - {start: method.call, on: c1, args: {method: $m.name, values: $m.values}, call: first}
        - await: {link: c1, dir: up, message: $m.message, at: read, since: asking, where: $m.exchanges.0.request}
        - {start: method.call, on: c1, args: {method: $m.name, values: $m.values}, call: second}
        - await: {link: c1, dir: up, message: $m.message, at: read, since: asking, n: 2}
        - {cancel: second, cancelled: true}
        - await: {link: c1, dir: up, message: session.cancel, at: read, since: asking, save: {cancelled: correlation_id}}
        - count: {link: c1, dir: up, message: $m.message, at: read, since: asking, label: $cancelled, is: 1}
        - {inject: c1, dir: down, message: $m.message, form: refusal, label: $cancelled, value: {code: 9001, message: cancelled}}
        - {inject: c1, dir: down, message: session.cancelled, value: {correlation_id: $cancelled, outcome: cancelled}}
        - settle: all
        - advance: {ms: {$sum: [$m.wait_ms, 999]}, only: driver}
        - pending: first
        - count: {link: c1, dir: up, message: session.cancel, at: read, since: asking, is: 1}
        - advance: {ms: 2, only: driver}
        - {join: first, err: {code: request.timeout, operation: $m.name}}
        - await: {link: c1, dir: up, message: session.cancel, at: read, since: asking, n: 2, save: {expired: correlation_id}}
        - check: {value: $expired, is: {$not: $cancelled}}
        - {inject: c1, dir: down, message: $m.message, form: refusal, label: $expired, value: {code: 9001, message: cancelled}}
        - {inject: c1, dir: down, message: session.cancelled, value: {correlation_id: $expired, outcome: cancelled}}
        - count: {link: c1, dir: up, message: $m.message, at: read, since: asking, is: 2}
        - lift: parking
  - {do: client.status, on: c1, ok: {state: ready, sessions: 1}}
