# yaml-language-server: $schema=../schema.json
id: METHOD-CALLS
title: every generated method sends its arguments and options, returns its reply or pages, and sends nothing invalid
proves: [E-02]
subject: client
time: virtual
needs: [methods, transfer]
budget_ms: 120000   # it grows with the spec, and sdk:one-edit doubles the methods
steps:
  - {link: c1, announces: $capabilities}
  - {connect: c1, args: {body_max: 1}} # so that a body beyond its limit is invalid, and does not travel in blocks
  - each:
      in: $methods
      var: m
      steps:
        - mark: method # another method may send the same message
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
              - each:
                  in: $one.exchanges
                  var: x
                  steps:
                    - answer: {link: c1, dir: up, message: $m.message, form: reply, value: $x.reply}
              - mark: asking
              - do: method.call
                on: c1
                args: {method: $m.name, values: $one.values}
                ok: {values: $one.result}
              - each:
                  in: $one.exchanges
                  var: x
                  steps:
                    - count: {link: c1, dir: up, message: $m.message, at: read, since: asking, where: $x.request, is: 1}
        - count: {link: c1, dir: up, message: $m.message, at: read, since: method, is: $m.requests}
        # A page that leads to itself ends the listing.
        - each:
            in: $m.stuck
            var: one
            steps:
              - answer: {link: c1, dir: up, message: $m.message, form: reply, value: $one.reply, times: 2}
              - do: method.call
                on: c1
                args: {method: $m.name, values: $one.values}
                err: {code: protocol.violation, operation: $m.name}
