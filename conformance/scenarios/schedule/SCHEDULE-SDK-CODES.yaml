# yaml-language-server: $schema=../schema.json
id: SCHEDULE-SDK-CODES
title: every code of schedules has its class, its retry class and its outcome, also those that this broker never sends
proves: [E-02]
codes: [SCHEDULE_NOT_FOUND, SCHEDULE_INVALID_CRON, SCHEDULE_LIMIT, SCHEDULE_PARSE_ERROR, SCHEDULE_INVALID_TARGET, SCHEDULE_INVALID_SUBSCRIPTION_PATTERN, SCHEDULE_SUBSCRIPTION_LIMIT, SCHEDULE_INVALID_DELIVERY_MODE, SCHEDULE_UNAUTHORIZED, SCHEDULE_BACKEND_ERROR, SCHEDULE_TIMEOUT]
subject: client
time: virtual
needs: [schedule]
vars: {R: "schedule://$REALM/a/b"}
steps:
  - connect: c1
  - each:
      in:
        - {code: SCHEDULE_NOT_FOUND, class: ScheduleError, retry: never, outcome: rejected}
        - {code: SCHEDULE_INVALID_CRON, class: ScheduleError, retry: never, outcome: rejected}
        - {code: SCHEDULE_LIMIT, class: ScheduleError, retry: never, outcome: rejected}
        - {code: SCHEDULE_PARSE_ERROR, class: ScheduleError, retry: never, outcome: rejected}
        - {code: SCHEDULE_INVALID_TARGET, class: ScheduleError, retry: never, outcome: rejected}
        - {code: SCHEDULE_INVALID_SUBSCRIPTION_PATTERN, class: SelectorInvalid, retry: never, outcome: rejected}
        - {code: SCHEDULE_SUBSCRIPTION_LIMIT, class: SubscriptionLimit, retry: never, outcome: rejected}
        - {code: SCHEDULE_INVALID_DELIVERY_MODE, class: ScheduleError, retry: never, outcome: rejected}
        - {code: SCHEDULE_UNAUTHORIZED, class: Unauthorized, retry: never, outcome: rejected}
        - {code: SCHEDULE_BACKEND_ERROR, class: BrokerUnavailable, retry: backoff, outcome: rejected}
        - {code: SCHEDULE_TIMEOUT, class: ScheduleError, retry: never, outcome: unknown}
      var: row
      steps:
        - answer: {link: c1, dir: up, message: schedule.cancel, form: refusal, value: {code: $row.code, message: some text}}
        - {do: schedule.cancel, on: c1, args: {route: $R/c}, err: $row}
