# What web.py sends to FastAPI.
contract: web
format: 1
types:
  Line: {type: object, required: [unitPrice], properties: {unitPrice: {type: number}}, x-retired: [cents]}
  Paid: {type: object, required: [event-type], properties: {event-type: {const: paid}, byWhom: {type: string}}}
  Refunded: {type: object, required: [event-type], properties: {event-type: {const: refunded}, byWhom: {type: string}}}
  Event: {oneOf: [{$ref: "#/types/Paid"}, {$ref: "#/types/Refunded"}], x-open: true}
  Opened: {type: object, required: [kind], properties: {kind: {const: opened}}}
  Viewed: {type: object, required: [kind], properties: {kind: {const: viewed}, byWhom: {type: string}}}
  Signed:
    type: object
    required: [kind, pageCount]
    properties:
      kind: {const: signed}
      byWhom: {type: string}
      pageCount: {type: integer, format: int32}
      at: {type: string, format: date-time}
      scan: {type: string, contentEncoding: base64}
      pageScans: {type: array, items: {type: string, contentEncoding: base64}}
  Visit: {oneOf: [{$ref: "#/types/Opened"}, {$ref: "#/types/Viewed"}, {$ref: "#/types/Signed"}]}
  Swapped: {type: object, properties: {left: {type: string, x-name: right}, right: {type: string, x-name: left}}}
  Order:
    type: object
    required: [from, orderId]
    properties:
      from: {type: string}
      orderId: {type: integer, format: int64}
      placed-at: {type: string, format: date-time}
      rawData: {type: string, contentEncoding: base64}
      lineItems: {type: object, additionalProperties: {$ref: "#/types/Line"}}
      subOrders: {type: array, items: {$ref: "#/types/Order"}}
      lastEvent: {$ref: "#/types/Event"}
      metaData: {x-json: true}
