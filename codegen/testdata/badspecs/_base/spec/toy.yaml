protocol: toy
title: Toy
version: 1.2.3
doc: A small protocol that breaks no rule.
reference: ../reference
tree: ..
files:
  wire: wire.yaml
  bounds: bounds.yaml
  errors: errors.yaml
  routes: routes.yaml
  sdk: sdk.yaml
  broker: broker.yaml
  admin: admin.yaml
  metrics: metrics.yaml
  invariants: invariants.yaml
  clauses: clauses.yaml
  domains:
    - domains/line.yaml
    - domains/door.yaml
  options: options.yaml
format: 3
user_ranges: {domains: {from: 7, to: 8}, codes: {from: 7000, to: 8999}, capabilities: {from: 30, to: 31}}
