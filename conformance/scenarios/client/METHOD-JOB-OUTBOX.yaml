# yaml-language-server: $schema=../schema.json
id: METHOD-JOB-OUTBOX
title: an outbox sends, validates and makes room for every field of job_options and job_times
proves: [X-26, X-27]
only_with: job_options
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [levels, queue]
small_bodies: "its link answers in the broker's place, and it tests size limits"
budget_ms: 60000
vars: {R: "queue://$REALM/a/b", o: $job_options.0}
steps:
  - {link: c1, announces: $capabilities}
  - connect: c1
  # The link answers, so that the broker need not know the options yet.
  - answer: {link: c1, dir: up, message: queue.enqueue_batch, value: {first_id: 1, duplicate: false}, times: 0, as: storing}
  - {do: outbox.open, on: c1, as: box, args: {route: $R, level: accepted}}
  - each: {in: $o.invalid, var: options, steps: [{do: outbox.put, of: box, args: {options: $options}, err: config.invalid}]}
  - count: {link: c1, dir: up, message: queue.enqueue_batch, at: read, is: 0}
  - each:
      in: $o.cases
      var: one
      steps:
        - mark: putting
        - {do: outbox.put, of: box, args: {bytes: "0a", options: $one.options}, save: {number: number}}
        - {do: outbox.wait, of: box, args: {number: $number, level: accepted}}
        - items: {link: c1, message: queue.enqueue_batch, since: putting, is: [$one.sent]}
  # Behind a slow batch, more jobs gather than fit one record.
  - lift: storing
  - mark: slowing
  - hold: {link: c1, dir: down, message: queue.enqueue_batch, as: slow}
  - {do: outbox.open, on: c1, as: large, args: {route: $R, level: accepted}}
  - {do: outbox.put, of: large, args: {bytes: "0a"}}
  - await: {link: c1, dir: down, message: queue.enqueue_batch, at: read, since: slowing}
  - answer: {link: c1, dir: up, message: queue.enqueue_batch, value: {first_id: 2, duplicate: false}, times: 0}
  - mark: gathering
  - each: {in: $o.outbox.parts, var: job, steps: [{do: outbox.put, of: large, args: {bytes: $job.bytes, options: $job.options}}]}
  - release: slow
  - {do: outbox.drain, of: large, ok: {accepted: {$sum: [$o.outbox.parts.count, 1]}, unknown: 0, unsent: 0, dropped: 0}}
  - items: {link: c1, message: queue.enqueue_batch, since: gathering, is: $o.outbox.sent}
  # Without the capability, the put fails or the outbox does.
  - each:
      in: $o.needs
      var: one
      steps:
        - set: {old: "without_$one.name"}
        - {link: $old, announces: $capabilities, hides: [$one.capability]}
        - connect: $old
        - {do: outbox.open, on: $old, as: box, args: {route: $R, level: accepted}}
        - {do: outbox.put, of: box, args: {options: $one.options}, any: true, save: {put: .}}
        - {start: outbox.wait, of: box, args: {number: 1, level: accepted}, call: waiting}
        - settle: all
        - {cancel: waiting, any: true, save: {wait: .}}
        - check: {value: [$put, $wait], is: {$contains: {code: conn.unsupported, text: {$re: $one.capability}}}}
        - count: {link: $old, dir: up, message: queue.enqueue_batch, at: read, is: 0}
