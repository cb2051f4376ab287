# yaml-language-server: $schema=../schema.json
id: METHOD-JOB-COMMITS
title: a commit sends, validates and makes room for every field of job_options and job_times
proves: [X-20, T-44]
only_with: job_options
transports: [tcp]
auth: [anonymous]
auth_reason: "other scenarios send the same requests with a JWT"
subject: client
time: virtual
needs: [kv, transfer]
small_bodies: "its link answers in the broker's place, and it tests size limits"
budget_ms: 60000
vars: {R: "queue://$REALM/a/b", o: $job_options.0}
steps:
  - {link: c1, announces: $capabilities}
  - connect: c1
  # The link answers, so that the broker need not know the options yet.
  - set: {put: {kind: put, route: "kv://$REALM/a/b", key: "0a"}}
  - each:
      in: $o.invalid
      var: options
      steps:
        - {do: commit.apply, on: c1, args: {parts: [$put, {kind: send, route: $R, options: $options}]}, err: {code: config.invalid, part: 1}}
  - count: {link: c1, dir: up, message: commit.apply, at: read, is: 0}
  - each:
      in: $o.cases
      var: one
      steps:
        - mark: committing
        - answer: {link: c1, dir: up, message: commit.apply, value: {verdict: {$variant: committed, results: [1, 2]}}}
        - {do: commit.apply, on: c1, args: {parts: [$put, {kind: send, route: $R, options: $one.options}]}, ok: {results: [1, 2]}}
        - items: {link: c1, message: commit.apply, since: committing, is: [{$variant: put}, $one.sent]}
  - mark: large
  - set: {results: {$list: {times: $o.commit.parts.count, var: i, value: $i}}}
  - answer: {link: c1, dir: up, message: commit.apply, value: {verdict: {$variant: committed, results: $results}}}
  - {do: commit.apply, on: c1, args: {parts: $o.commit.parts}, ok: {results: $results}}
  - items: {link: c1, message: commit.apply, since: large, is: $o.commit.sent}
  - each:
      in: $o.needs
      var: one
      steps:
        - set: {old: "without_$one.name", send: {kind: send, route: $R, options: $one.options}}
        - {link: $old, announces: $capabilities, hides: [$one.capability]}
        - connect: $old
        - {do: commit.apply, on: $old, args: {parts: [$put, $send]}, err: {code: conn.unsupported, wire: false, text: {$re: $one.capability}}}
        - {do: commit.apply, on: $old, args: {parts: $o.commit.parts}, err: {code: conn.unsupported, wire: false}}
        - count: {link: $old, dir: up, message: commit.apply, at: read, is: 0}
        - {do: commit.apply, on: $old, args: {parts: [{kind: send, route: $R, options: {}}]}}
