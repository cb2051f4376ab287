# yaml-language-server: $schema=../schema.json
id: METHOD-CALLS
title: every printed method sends its arguments, returns its reply, fails with each of its codes, and sends nothing that is invalid
proves: [E-02]
subject: client
time: virtual
needs: [method]
budget_ms: 60000 # its steps grow with the specification
steps:
  - connect: c1
  - each:
      in: $methods
      var: m
      steps:
        - each:
            in: $m.invalid
            var: values
            steps:
              - do: method.call
                on: c1
                args: {method: $m.name, values: $values}
                err: {code: config.invalid, wire: false, operation: $m.name}
        # The link answers, so that the broker need not know the operation yet.
        - each:
            in: $m.calls
            var: one
            steps:
              - answer: {link: c1, dir: up, message: $m.message, form: reply, value: $one.reply}
              - mark: asking
              - do: method.call
                on: c1
                args: {method: $m.name, values: $one.values}
                ok: {values: $one.result}
              - count: {link: c1, dir: up, message: $m.message, at: read, since: asking, where: $one.request, is: 1}
        - count: {link: c1, dir: up, message: $m.message, at: read, is: $m.calls.count}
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
              - advance: {s: 1, only: driver} # a read is tried again
              - join: calling
                err: {code: $e.code, number: $e.number, class: $e.class, retry: $e.retry, wire: true, operation: $m.name, text: refused}
              - lift: refusing
