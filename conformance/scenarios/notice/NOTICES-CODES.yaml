# yaml-language-server: $schema=../schema.json
id: NOTICES-CODES
title: every code of the notice domain has its class, its retry class and its outcome, also those that this broker never sends
proves: [E-02]
codes: [NOTICE_INVALID_ROUTE, NOTICE_INVALID_PATTERN, NOTICE_SUBSCRIPTION_LIMIT, NOTICE_TRANSPORT_CLOSED, NOTICE_BACKEND_ERROR, NOTICE_BUSY, NOTICE_UNAUTHORIZED]
subject: client
time: virtual
needs: [notice]
steps:
  - connect: c1
  - each:
      in:
        - {code: NOTICE_INVALID_ROUTE, class: NoticeError, retry: never, outcome: rejected}
        - {code: NOTICE_INVALID_PATTERN, class: SelectorInvalid, retry: never, outcome: rejected}
        - {code: NOTICE_SUBSCRIPTION_LIMIT, class: SubscriptionLimit, retry: never, outcome: rejected}
        - {code: NOTICE_TRANSPORT_CLOSED, class: NoticeError, retry: reconnect, outcome: rejected}
        - {code: NOTICE_BACKEND_ERROR, class: NoticeError, retry: never, outcome: unknown}
        - {code: NOTICE_BUSY, class: BrokerUnavailable, retry: backoff, outcome: rejected}
        - {code: NOTICE_UNAUTHORIZED, class: Unauthorized, retry: never, outcome: rejected}
      var: row
      steps:
        - answer: {link: c1, dir: up, message: notice.subscribe, form: refusal, value: {code: $row.code, message: some text}}
        - do: notice.subscribe
          on: c1
          as: s1
          args: {selector: "notice://$REALM/**"}
          err: {code: $row.code, class: $row.class, retry: $row.retry, outcome: $row.outcome, wire: true}
