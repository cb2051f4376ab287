# yaml-language-server: $schema=../schema.json
id: METHOD-CAPABILITIES
title: a client asks for the later fields that it can read, and a broker that lacks one capability loses only the calls that need it
proves: [E-02]
only_with: later_capabilities
transports: [tcp]
auth: [anonymous]
auth_reason: "METHOD-CALLS sends the same requests with a JWT"
subject: client
time: virtual
needs: [methods]
budget_ms: 120000 # it grows with the spec, and sdk:one-edit doubles the methods
steps:
  - {link: all, announces: $capabilities}
  - connect: all
  - each:
      in: $later_capabilities
      var: c
      steps:
        - await: {link: all, dir: up, message: session.client_hello, where: {capability_names: {$contains: $c.asked}}}
        - set: {without: "without_$c.name"}
        - {link: $without, announces: $capabilities, hides: [$c.name]}
        - connect: $without
        - each:
            in: $c.unsupported
            var: one
            steps:
              - {start: method.call, on: $without, args: {method: $one.name, values: $one.values}, call: calling}
              - advance: {ms: 500, only: driver} # a read is retried
              - {join: calling, err: {code: conn.unsupported, wire: false, operation: $one.name, text: {$re: $c.name}}}
              - count: {link: $without, dir: up, message: $one.message, at: read, is: 0}
        - each:
            in: $c.supported
            var: one
            steps:
              - each:
                  in: $one.exchanges
                  var: x
                  steps:
                    - answer: {link: $without, dir: up, message: $one.message, form: reply, value: $x.reply}
              - {do: method.call, on: $without, args: {method: $one.name, values: $one.values}, ok: {values: $one.result}}
