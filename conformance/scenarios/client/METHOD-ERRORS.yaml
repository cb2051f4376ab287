# yaml-language-server: $schema=../schema.json
id: METHOD-ERRORS
title: every generated method fails with each of its codes, and sends an old broker only what that knows
proves: [E-02]
subject: client
time: virtual
needs: [methods, transfer]
budget_ms: 120000   # it grows with the spec, and sdk:one-edit doubles the methods
steps:
  - {link: c1, announces: $capabilities}
  - {connect: c1, args: {request_timeout_ms: 800}} # a write that finds the broker busy is resent for so long
  - {fake: old, script: {}} # it announces no capability that an SDK can do without
  - {link: c2, to: old}
  - connect: c2
  - each:
      in: $methods
      var: m
      steps:
        - mark: method # another method may send the same message
        - each:
            in: $m.refusals
            var: e
            steps:
              - answer: {link: c1, dir: up, message: $m.message, form: refusal, value: {code: $e.number, message: refused}, times: 0, as: refusing}
              - mark: before
              - start: method.call
                on: c1
                args: {method: $m.name, values: $m.values}
                call: calling
              - await: {link: c1, dir: up, message: $m.message, at: read, since: before}
              - advance: {s: 1, only: driver} # a read is retried
              - join: calling
                err: {code: $e.code, number: $e.number, class: $e.class, retry: $e.retry, wire: true, operation: $m.name, text: refused}
              - lift: refusing
        # An old broker gets no request that needs what it lacks, and every other one.
        - each:
            in: $m.unsupported
            var: one
            steps:
              - start: method.call
                on: c2
                args: {method: $m.name, values: $one.values}
                call: calling
              - advance: {ms: 500, only: driver} # a read is retried
              - join: calling
                err: {code: conn.unsupported, wire: false, operation: $m.name, text: {$re: $one.capability}}
        - count: {link: c2, dir: up, message: $m.message, at: read, since: method, is: 0}
        - each:
            in: $m.supported
            var: one
            steps:
              - each:
                  in: $one.exchanges
                  var: x
                  steps:
                    - answer: {link: c2, dir: up, message: $m.message, form: reply, value: $x.reply}
              - do: method.call
                on: c2
                args: {method: $m.name, values: $one.values}
                ok: {values: $one.result}
