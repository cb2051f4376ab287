title: Toy admin
doc: What the toy serves.
paths:
  health:
    path: /healthz
    open: true
    tenant: toy
    doc: Alive.
    parameters: [{name: toy, type: string, required: true, or_body: false, example: a, doc: A toy., values: [a, b]}, {include: sizes}]
    answers:
      - {status: 200, type: text, doc: Alive., example: "ok"}
  reset: {path: /reset, guarded: true, changes: true, role: operator, scoped: true, audit: deletion, body: A toy., large_items: false, doc: Begin anew., answers: [{status: 200, type: binary, doc: What was there., example: old}]}
refusals:
  - {status: 403, token: true, type: refusal, doc: Refused., example: {text: nay}}
types:
  refusal:
    doc: A refusal.
    fields:
      - {name: text, type: string, optional: true, values: [nay, maybe], pattern: "^[a-z]+$", doc: Why.}
      - {include: sizes}
