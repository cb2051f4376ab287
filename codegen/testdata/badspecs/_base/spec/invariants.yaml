invariants:
  - number: 1
    name: bounded
    doc: Everything has a bound.
    state: enforced
    checks:
      - rule: BOUND_MISSING
      - test: lib TestBounded
      - scenario: knock
      - generated: handlers_complete
  - number: 2
    name: streamed
    doc: Everything may be a stream.
    state: waits
    waits_for: streams
    left_to_review: Whether anything is buffered.
