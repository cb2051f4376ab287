# The guard records the names in this contract's generated code, so only add to it.
contract: sample_shop
format: 1
x-shared: &count {type: integer, format: int32}

types:
  Region: {type: string, enum: [eu, us-west]}
  Mail:
    type: object
    required: [from, to]
    x-retired: [cc]
    properties:
      from: {type: string}
      to: {type: array, items: {type: string}}
      type: {type: string}
      reply_to: {type: string}
      imageUrl: {type: string}
      attachment: {type: string, contentEncoding: base64}
      region: {$ref: "#/types/Region"}
      replies: {type: array, items: {$ref: "#/types/Mail"}}
  Receipt:
    type: object
    required: [messageId]
    properties:
      messageId: {type: integer, format: int64}
      sentAt: {type: string, format: date-time}
      cost: {type: number}
      opened: {type: boolean}
  Placed:
    type: object
    required: [kind, items]
    properties: {kind: {const: placed}, items: {type: object, additionalProperties: *count}}
  Cancelled: {type: object, required: [kind], properties: {kind: {const: cancelled}}}
  OrderEvent: {oneOf: [{$ref: "#/types/Placed"}, {$ref: "#/types/Cancelled"}], x-open: true}
  Card: {type: object, required: [method], properties: {method: {const: card}, last4: {type: string}}}
  Cash: {type: object, required: [method], properties: {method: {const: cash}}}
  Payment: {oneOf: [{$ref: "#/types/Card"}, {$ref: "#/types/Cash"}]}
  Stock: {type: object, required: [count], properties: {count: *count}}

queues:
  mail: {route: "queue://shop/mail/{region}", parameters: {region: Region}, job: Mail, result: Receipt}
  card-payments: {route: "queue://shop/billing/payments", job: Payment, policy: {max_attempts: 5, keep_dead: 168h}}
streams:
  orders: {route: "stream://shop/orders/{order}", record: OrderEvent}
consumers:
  invoices: {route: "queue://shop/billing/invoices", of: orders, result: Receipt}
keys:
  stock: {route: "kv://shop/stock/{shelf}", value: Stock}
calls:
  reserve: {route: "rpc://shop/reserve/{shelf}", request: Stock, response: Stock}
notices:
  low_stock: {route: "notice://shop/low/{shelf}", body: Stock}
schedules:
  digest:
    route: schedule://shop/mail/digest/daily
    cron: 0 7 * * *
    to: mail
    parameters: {region: eu}
    job: {from: shop@example.com, to: [team@example.com]}

services:
  web: {sends: [mail], awaits: [mail], appends: [orders], calls: [reserve], reads: [stock, low_stock]}
  billing: {consumes: [invoices], serves: [reserve], writes: [stock], publishes: [low_stock]}
