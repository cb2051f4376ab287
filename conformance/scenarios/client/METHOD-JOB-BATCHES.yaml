# yaml-language-server: $schema=../schema.json
id: METHOD-JOB-BATCHES
title: the fields of job_options stay with their jobs in a batch that exceeds one record
proves: [T-44]
only_with: job_options
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [methods, transfer]
small_bodies: "its link answers in the broker's place, and it tests size limits"
budget_ms: 60000
vars: {R: "queue://$REALM/a/b", o: $job_options.0}
steps:
  - {link: c1, announces: $capabilities}
  - connect: c1
  # The link answers, so that the broker need not know the options yet. METHOD-CALLS has the small requests.
  - answer: {link: c1, dir: up, message: queue.enqueue_batch, value: {first_id: 1, duplicate: false}, times: 0}
  - each:
      in: $o.batches
      var: batch
      steps:
        - mark: sending
        - {do: method.call, on: c1, args: {method: queue.send_many, values: {route: $R, entries: $batch.entries}}}
        - count: {link: c1, dir: up, message: queue.enqueue_batch, at: read, since: sending, where: {upload: {$any: true}}, is: 1}
        - items: {link: c1, message: queue.enqueue_batch, since: sending, is: $batch.sent}
  - each:
      in: $o.needs
      var: one
      steps:
        - set: {old: "without_$one.name"}
        - {link: $old, announces: $capabilities, hides: [$one.capability]}
        - connect: $old
        - do: method.call
          on: $old
          args: {method: queue.send_many, values: {route: $R, entries: $o.batches.0.entries}}
          err: {code: conn.unsupported, wire: false, text: {$re: $one.capability}}
        - count: {link: $old, dir: up, message: queue.enqueue_batch, at: read, is: 0}
