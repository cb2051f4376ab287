# yaml-language-server: $schema=../schema.json
id: CLIENT-UNSUPPORTED
title: a hello without a capability that the client needs is an error with a name, and the client goes on trying
proves: [C-61]
refuses: [C-61]
codes: [conn.unsupported]
subject: client
time: virtual
steps:
  - fake: f1
    script: {hello: {capabilities: [correlation, lifecycle]}}
  - link: old
    to: f1
  - connect: c0
    through: old
    err: {code: conn.unsupported, class: ConnectionRefused, retry: reconnect, outcome: rejected, text: {$names: live_inventory}}
  # Each required capability counts, in both halves of the hello.
  - each:
      in: [transfer, call_headers, job_starts, job_history]
      var: lacking
      steps:
        - {link: "without_$lacking", hides: [$lacking]}
        - {connect: "without_$lacking", err: {code: conn.unsupported, text: {$names: $lacking}}}
  # The broker is rolled back and forward again.
  - connect: c1
  - swap: c1
    to: f1
  - cut: c1
  - advance: {ms: 250, only: driver}
  - event: {of: c1, ev: client.state, where: {state: reconnecting, reason: conn.unsupported}}
  - swap: c1
    to: b1
  - advance: {ms: 500, only: driver}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
