# yaml-language-server: $schema=../schema.json
id: CONTROL-SDK-OUTBOX
title: an outbox rejects an entry that the broker would reject, and counts its options
proves: [Q-75, X-26]
refuses: [X-26]
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [queue, kv, levels]
small_bodies: "it tests results and options, whatever the body"
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {do: outbox.open, on: c1, as: box, args: {route: $R, level: accepted}}
  - set: {past: "86400000", future: "4102444800000"} # 1970 and 2100
  - each:
      in:
        - {replace: "true"}
        - {run_at: $past, delay: "1000"}
        - {run_at: $past, delay: "500"}
        - {run_at: $future, expires_after: "60000"}
        - {run_at: $future}
        - {delay: "1500", expires_after: "1500"}
        - {delay: "1001", expires_after: "1000"}
        - {delay: "500", expires_after: "499"}
      var: options
      steps: [{do: outbox.put, of: box, args: {options: $options}, err: config.invalid}]
  - count: {link: c1, dir: up, message: queue.enqueue_batch, is: 0}
  - each:
      in:
        - {delay: "1500", expires_after: "1501"}
        - {delay: "999", expires_after: "1000"}
        - {run_at: $past, expires_after: "500"}
        - {unique: u, replace: "true"}
        - {unique: u} # a duplicate
      var: options
      steps: [{do: outbox.put, of: box, args: {options: $options}}]
  - {do: outbox.drain, of: box, ok: {accepted: 5, unknown: 0, unsent: 0}}
  - items:
      link: c1
      message: queue.enqueue_batch
      is:
        - {delay: 1, delay_fraction: 500, expires_after: 1, expires_after_fraction: 501}
        - {delay: {$absent: true}, delay_fraction: 999, expires_after: 1, expires_after_fraction: {$absent: true}}
        - {run_at: 86400000, expires_after: {$absent: true}, expires_after_fraction: 500}
        - {unique: u, replace: true}
        - {unique: u}
  - {do: commit.apply, on: c1, args: {parts: [{kind: send, route: $R, delay_ms: 1500, expires_after_ms: 2001}]}}
  - items: {link: c1, message: commit.apply, is: [{delay: 1, delay_fraction: 500, expires_after: 2, expires_after_fraction: 1}]}
  # The group and the key together exceed max_bytes.
  - hold: {link: c1, dir: down, message: queue.enqueue_batch, as: slow}
  - {do: outbox.open, on: c1, as: small, args: {route: $R, full: fail, level: accepted, max_bytes: 150}}
  - set: {long: {$repeat: {text: x, times: 100}}}
  - {do: outbox.put, of: small, args: {options: {group: $long}}}
  - {do: outbox.put, of: small, args: {options: {unique: $long}}, err: request.overload}
  - settle: all
  - release: slow
  - {do: outbox.drain, of: small, ok: {accepted: 1}}
