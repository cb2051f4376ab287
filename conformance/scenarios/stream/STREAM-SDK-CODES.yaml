# yaml-language-server: $schema=../schema.json
id: STREAM-SDK-CODES
title: every code of streams has its class, its retry class and its outcome, also those that this broker never sends
proves: [E-02]
codes: [STREAM_CONCURRENCY_CONFLICT, STREAM_SESSION_ALREADY_ACTIVE, STREAM_SESSION_NOT_FOUND, STREAM_INVALID_READ_BOUND, STREAM_RESOURCE_NOT_FOUND, STREAM_FILTER_UNSUPPORTED_VERSION, STREAM_FILTER_INVALID_PAYLOAD, STREAM_UNAUTHORIZED, STREAM_INVALID_SELECTOR, STREAM_SUBSCRIPTION_LIMIT, STREAM_BACKEND_ERROR, STREAM_RECORD_TOO_LARGE, STREAM_BUSY, STREAM_LOG_REPLACED, STREAM_RECORDS_REMOVED]
subject: client
time: virtual
needs: [stream]
vars: {R: "stream://$REALM/a/b"}
steps:
  - connect: c1
  - each:
      in:
        - {code: STREAM_CONCURRENCY_CONFLICT, class: StreamError, retry: never, outcome: rejected}
        - {code: STREAM_SESSION_ALREADY_ACTIVE, class: StreamError, retry: never, outcome: rejected}
        - {code: STREAM_SESSION_NOT_FOUND, class: StreamError, retry: never, outcome: rejected}
        - {code: STREAM_INVALID_READ_BOUND, class: StreamError, retry: never, outcome: rejected}
        - {code: STREAM_RESOURCE_NOT_FOUND, class: StreamError, retry: never, outcome: rejected}
        - {code: STREAM_FILTER_UNSUPPORTED_VERSION, class: StreamError, retry: never, outcome: rejected}
        - {code: STREAM_FILTER_INVALID_PAYLOAD, class: StreamError, retry: never, outcome: rejected}
        - {code: STREAM_UNAUTHORIZED, class: Unauthorized, retry: never, outcome: rejected}
        - {code: STREAM_INVALID_SELECTOR, class: SelectorInvalid, retry: never, outcome: rejected}
        - {code: STREAM_SUBSCRIPTION_LIMIT, class: SubscriptionLimit, retry: never, outcome: rejected}
        - {code: STREAM_BACKEND_ERROR, class: StreamError, retry: never, outcome: unknown}
        - {code: STREAM_RECORD_TOO_LARGE, class: StreamError, retry: never, outcome: rejected}
        - {code: STREAM_LOG_REPLACED, class: StreamError, retry: never, outcome: rejected}
        - {code: STREAM_RECORDS_REMOVED, class: StreamError, retry: never, outcome: rejected}
      var: row
      steps:
        - answer: {link: c1, dir: up, message: stream.fetch, form: refusal, value: {code: $row.code, message: some text}}
        - {do: stream.read, on: c1, as: s1, args: {selector: $R, follow: true}}
        - {do: sub.read, of: s1, err: $row}
  # A follower would retry this one for ever.
  - answer: {link: c1, dir: up, message: stream.fetch, times: 0, form: refusal, value: {code: STREAM_BUSY, message: some text}}
  - {do: stream.read, on: c1, as: s2, args: {selector: $R}}
  - settle: all
  - advance: {s: 1}
  - {do: sub.read, of: s2, err: {code: STREAM_BUSY, class: BrokerUnavailable, retry: backoff, outcome: rejected}}
