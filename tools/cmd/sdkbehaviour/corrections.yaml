# Every expectation of a released client scenario that today's broker does not meet. ./task check:compat:behaviour runs
# the scenario with its corrections, where it must pass, and without each of them, where it must fail.
#
#   releases  the versions whose scenario has the expectation
#   scenario  its id
#   expected  text that occurs once in the scenario's file
#   instead   what replaces that text
#   corrects  the wrong result that a user of those releases got
#
# Only a wrong result may be corrected. Any other difference is a fault of the broker.

- releases: [0.3.0]
  scenario: CONTROL-SDK-SUBMIT
  # The scenario ends here, and expects that no reservation has outlasted its session.
  expected: |
    - {join: many, ok: {values: {duplicate: "true", duplicates: [{entry: "0", message_id: $a}]}}}
  instead: |
    - {join: many, ok: {values: {duplicate: "true", duplicates: [{entry: "0", message_id: $a}]}}}
      - {broker_stats: b1, is: {reservations: 1}}
      - advance: {s: 30}
      - {broker_stats: b1, is: {reservations: 0}}
  corrects: >-
    A job with a unique key was redelivered as soon as its worker's connection was reset, while its handler could still
    be running. It stays reserved until it is settled or its reservation expires.
