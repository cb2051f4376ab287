# yaml-language-server: $schema=../schema.json
id: COMMIT-SDK-INVALID
title: a commit that cannot be sent is config.invalid, with the part that is at fault
proves: [X-20]
refuses: [X-20]
transports: [tcp]
subject: client
time: virtual
needs: [kv]
vars: {K: "kv://$REALM/a/b", S: "stream://$REALM/a/b", Q: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {do: commit.apply, on: c1, args: {parts: []}, err: {code: config.invalid, part: {$absent: true}}}
  - do: commit.apply
    on: c1
    args: {parts: {$list: {times: {$sum: [$bound.commit_parts_max, 1]}, var: i, value: {kind: append, route: $S}}}}
    err: config.invalid
    when: {bodies: small} # so many large ones exceed a driver's line
  - each:
      in:
        - {kind: put, route: "kv://$REALM/a/*", key: "0a"}
        - {kind: append, route: $K}
        - {kind: send, route: $S}
        - {kind: send, route: $Q, options: {priority: "101"}}
      var: part
      steps:
        - do: commit.apply
          on: c1
          args: {parts: [{kind: put, route: $K, key: "0b"}, $part]}
          err: {code: config.invalid, outcome: rejected, part: 1}
  - count: {link: c1, dir: up, message: commit.apply, is: 0}
  - do: commit.apply
    on: c1
    args: {parts: {$list: {times: $bound.commit_parts_max, var: i, value: {kind: append, route: $S}}}}
    ok: {results: {$len: $bound.commit_parts_max}}
    when: {bodies: small}
