# What edges.ts tests of the members that a type does not know.
contract: members
format: 1
types:
  Part: {type: object, properties: {size: {type: integer, format: int32}}}
  Card: {type: object, required: [kind], properties: {kind: {const: card}}}
  Pay: {oneOf: [{$ref: "#/types/Card"}], x-open: true}
  Account:
    type: object
    x-retired: [fax]
    properties:
      name: {type: string}
      part: {$ref: "#/types/Part"}
      parts: {type: array, items: {$ref: "#/types/Part"}}
      named: {type: object, additionalProperties: {$ref: "#/types/Part"}}
      pays: {type: array, items: {$ref: "#/types/Pay"}}
