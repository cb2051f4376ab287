# yaml-language-server: $schema=../schema.json
id: COMMIT-SDK-OUTCOMES
title: a commit is resent only after busy, and one whose reply is lost is unknown
proves: [X-21]
refuses: [X-21]
codes: [COMMIT_BAD_REQUEST, COMMIT_BUSY, COMMIT_BACKEND_ERROR, COMMIT_FENCED, COMMIT_UNAUTHORIZED]
subject: client
time: virtual
needs: [kv]
vars: {PARTS: {parts: [{kind: append, route: "stream://$REALM/a/b"}]}}
steps:
  - connect: c1
  - each:
      in:
        - {code: COMMIT_BAD_REQUEST, class: CommitError, retry: never, outcome: rejected, part: {$absent: true}}
        - {code: COMMIT_BACKEND_ERROR, class: CommitError, retry: never, outcome: unknown, part: {$absent: true}}
        - {code: COMMIT_FENCED, class: LeaseFenced, retry: never, outcome: rejected, part: {$absent: true}}
        - {code: COMMIT_UNAUTHORIZED, class: Unauthorized, retry: never, outcome: rejected, part: {$absent: true}}
      var: row
      steps:
        - answer: {link: c1, dir: up, message: commit.apply, form: refusal, value: {code: $row.code, message: some text}}
        - {do: commit.apply, on: c1, args: $PARTS, err: $row}
  - answer: {link: c1, dir: up, message: commit.apply, form: refusal, value: {code: COMMIT_BUSY, message: full}}
  - {start: commit.apply, on: c1, call: busy, args: $PARTS}
  - settle: all
  - advance: {ms: 100}
  - {join: busy, ok: {results: [0]}}
  - drop: {link: c1, dir: down, message: commit.apply}
  - mark: dropping
  - {start: commit.apply, on: c1, call: lost, args: $PARTS}
  - await: {link: c1, dir: down, message: commit.apply, at: read, since: dropping}
  - cut: c1
  - {join: lost, err: {code: conn.lost, outcome: unknown}}
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - settle: all
  - {do: commit.apply, on: c1, args: $PARTS, ok: {results: [2]}}
  - answer: {link: c1, dir: up, message: commit.apply, form: reply, value: {verdict: {$variant: committed, results: []}}}
  - {do: commit.apply, on: c1, args: $PARTS, err: protocol.violation}
