ranges:
  line: {from: 100, to: 199}
  door: {from: 200, to: 299}
errors:
  LINE_LOST: {code: 100, domain: line, carried_by: ended, retry: backoff, class: Lost, doc: gone}
  DOOR_BAD: {code: 200, domain: door, retry: never, outcome: rejected, class: DoorError, doc: malformed, http_status: 400}
  DOOR_DENIED: {code: 201, domain: door, retry: never, outcome: rejected, class: DoorError, doc: no permission}
  DOOR_FULL: {code: 202, domain: door, retry: backoff, outcome: unknown, class: DoorError, doc: not accepted}
local:
  conn.lost: {retry: reconnect, outcome: unknown, class: Lost, reasons: [closed, broken], doc: transport lost}
classes:
  ToyError: {doc: Root.}
  Lost: {parent: ToyError, doc: Gone.}
  DoorError: {parent: ToyError, doc: Refused.}
