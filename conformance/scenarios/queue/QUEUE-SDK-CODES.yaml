# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-CODES
title: every code of queues has its class, its retry class and its outcome, also those that this broker never sends
proves: [E-02]
codes: [QUEUE_INVALID_TOKEN, QUEUE_INFLIGHT_EXPIRED, QUEUE_MESSAGE_NOT_FOUND, QUEUE_NOT_FOUND, QUEUE_FULL, QUEUE_BAD_REQUEST, QUEUE_BACKEND_ERROR, QUEUE_UNAUTHORIZED, QUEUE_INVALID_SUBSCRIPTION_PATTERN, QUEUE_SUBSCRIPTION_LIMIT, QUEUE_SEQUENCE_GAP, QUEUE_MESSAGE_NOT_WAITING]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - each:
      in:
        - {code: QUEUE_INVALID_TOKEN, class: QueueError, retry: never, outcome: rejected}
        - {code: QUEUE_INFLIGHT_EXPIRED, class: QueueError, retry: never, outcome: rejected}
        - {code: QUEUE_MESSAGE_NOT_FOUND, class: QueueError, retry: never, outcome: rejected}
        - {code: QUEUE_NOT_FOUND, class: QueueError, retry: never, outcome: rejected}
        - {code: QUEUE_FULL, class: BrokerUnavailable, retry: backoff, outcome: rejected}
        - {code: QUEUE_BAD_REQUEST, class: QueueError, retry: never, outcome: rejected}
        - {code: QUEUE_BACKEND_ERROR, class: QueueError, retry: never, outcome: unknown}
        - {code: QUEUE_UNAUTHORIZED, class: Unauthorized, retry: never, outcome: rejected}
        - {code: QUEUE_INVALID_SUBSCRIPTION_PATTERN, class: SelectorInvalid, retry: never, outcome: rejected}
        - {code: QUEUE_SUBSCRIPTION_LIMIT, class: SubscriptionLimit, retry: never, outcome: rejected}
        - {code: QUEUE_SEQUENCE_GAP, class: QueueError, retry: never, outcome: rejected}
        - {code: QUEUE_MESSAGE_NOT_WAITING, class: QueueError, retry: never, outcome: rejected}
      var: row
      steps:
        - answer: {link: c1, dir: up, message: queue.enqueue, form: refusal, value: {code: $row.code, message: some text}}
        - {do: queue.send, on: c1, args: {route: $R}, err: $row}
