# yaml-language-server: $schema=../schema.json
id: A-13-EXPIRY
title: a token is valid before its exp, to the second, and from its nbf on, with a leeway
proves: [A-13, A-14, C-35]
refuses: [A-13, A-14, C-35]
subject: broker
time: virtual
auth: [token]
auth_reason: it is about tokens
labels: [on, off]
vars:
  n: 0
  beyond: {$sum: [$bound.token_nbf_leeway_ms, 1000]}
steps:
  - mint: second
    expires_in_ms: 1000
  - mint: now
    expires_in_ms: 0
  - mint: past
    expires_in_ms: -1000
  - mint: never
    without: [exp]
  - mint: text
    claims: {exp: "7258118400"}
  - mint: fraction
    claims: {exp: 7258118400.5}
  - mint: from_now
    valid_in_ms: 0
  - mint: leeway
    valid_in_ms: $bound.token_nbf_leeway_ms
  - mint: later
    valid_in_ms: $beyond
  - mint: minute
    valid_in_ms: 60000
  - mint: word
    claims: {nbf: soon}
  - each:
      in: [$second, $fraction, $from_now, $leeway]
      var: token
      steps:
        - set: {n: {$sum: [$n, 1]}}
        - peer: "yes$n"
          token: $token
        - do: lease.query
          on: "yes$n"
          args: {route: "lease://$REALM/q/a"}
          ok: {held: false}
  - each:
      in: [$now, $past, $never, $text, $later, $minute, $word]
      var: token
      steps:
        - set: {n: {$sum: [$n, 1]}}
        - peer: "no$n"
          greet: false
        - send: "no$n"
          records: [{message: session.connect, value: {token: $token}}, {message: lease.query, value: {route: "lease://$REALM/q/a"}}]
        - closed: "no$n"
          reason: connect_failed
        - count: {peer: "no$n", dir: down, is: 0}
  - advance: {s: 1}
  - each:
      in: [$later]
      var: token
      steps:
        - set: {n: {$sum: [$n, 1]}}
        - peer: "yes$n"
          token: $token
        - do: lease.query
          on: "yes$n"
          args: {route: "lease://$REALM/q/a"}
          ok: {held: false}
  - each:
      in: [$second, $minute]
      var: token
      steps:
        - set: {n: {$sum: [$n, 1]}}
        - peer: "no$n"
          greet: false
        - send: "no$n"
          records: [{message: session.connect, value: {token: $token}}, {message: lease.query, value: {route: "lease://$REALM/q/a"}}]
        - closed: "no$n"
          reason: connect_failed
        - count: {peer: "no$n", dir: down, is: 0}
