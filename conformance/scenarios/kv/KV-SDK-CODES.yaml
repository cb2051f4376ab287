# yaml-language-server: $schema=../schema.json
id: KV-SDK-CODES
title: every code of KV has its class, its retry class and its outcome, also those that this broker never sends
proves: [E-02]
codes: [KV_TRANSACTION_NOT_FOUND, KV_INVALID_MODE, KV_KEY_NOT_FOUND, KV_ISOLATION_CONFLICT, KV_WRITE_IN_READONLY, KV_KEY_EXISTS, KV_INVALID_ROUTE, KV_REALM_MISMATCH, KV_BACKEND_ERROR, KV_TRANSACTION_ABORTED, KV_UNAUTHORIZED, KV_INVALID_SUBSCRIPTION_PATTERN, KV_SUBSCRIPTION_LIMIT, KV_BUSY, KV_VERSION_CONFLICT, STORAGE_CORRUPT, REPLY_TOO_LARGE]
subject: client
time: virtual
needs: [kv]
vars: {R: "kv://$REALM/a/b"}
steps:
  - connect: c1
  - each:
      in:
        - {code: KV_TRANSACTION_NOT_FOUND, class: KvError, retry: never, outcome: rejected}
        - {code: KV_INVALID_MODE, class: KvError, retry: never, outcome: rejected}
        - {code: KV_KEY_NOT_FOUND, class: KvError, retry: never, outcome: rejected}
        - {code: KV_ISOLATION_CONFLICT, class: KvError, retry: backoff, outcome: rejected}
        - {code: KV_WRITE_IN_READONLY, class: KvError, retry: never, outcome: rejected}
        - {code: KV_KEY_EXISTS, class: KvError, retry: never, outcome: rejected}
        - {code: KV_INVALID_ROUTE, class: KvError, retry: never, outcome: rejected}
        - {code: KV_REALM_MISMATCH, class: KvError, retry: never, outcome: rejected}
        - {code: KV_BACKEND_ERROR, class: KvError, retry: never, outcome: unknown}
        - {code: KV_TRANSACTION_ABORTED, class: KvError, retry: never, outcome: rejected}
        - {code: KV_UNAUTHORIZED, class: Unauthorized, retry: never, outcome: rejected}
        - {code: KV_INVALID_SUBSCRIPTION_PATTERN, class: SelectorInvalid, retry: never, outcome: rejected}
        - {code: KV_SUBSCRIPTION_LIMIT, class: SubscriptionLimit, retry: never, outcome: rejected}
        - {code: KV_BUSY, class: BrokerUnavailable, retry: backoff, outcome: rejected}
        - {code: KV_VERSION_CONFLICT, class: KvVersionConflict, retry: never, outcome: rejected}
        - {code: STORAGE_CORRUPT, class: StorageCorrupt, retry: never, outcome: rejected}
        - {code: REPLY_TOO_LARGE, class: ServerError, retry: never, outcome: unknown}
      var: row
      steps:
        - answer: {link: c1, dir: up, message: kv.subscribe, form: refusal, value: {code: $row.code, message: some text}}
        - {do: kv.watch, on: c1, as: s1, args: {selector: $R}, err: $row}
