# yaml-language-server: $schema=../schema/domain.schema.json
domain: attachment
number: 9
doc: "Payloads of any size, which are written and read in blocks: a file for the durable domains, or a pipe for a call."
mistakes: {malformed: ATTACHMENT_BAD_REQUEST, not_accepted: ATTACHMENT_BUSY}

field_sets:
  file:
    doc: Names a payload in the messages of other domains.
    fields:
      - {name: index, type: u32, doc: "The item, from 0."}
      - {name: is_body, type: bool, doc: "It is the item's body, whose own field is then empty. Otherwise it is the item's attachment."}
      - {name: id, type: uuid, role: opaque, doc: The ID from CREATE.}
      - {name: size, type: u64, unit: bytes, doc: "Its length, or 0 for an attachment in a pipe."}
  value_file:
    doc: Names the file of a large value in the messages of other domains.
    fields:
      - {name: id, type: uuid, role: opaque, doc: The ID from CREATE.}
      - {name: size, type: u64, unit: bytes, doc: "Its length, above queue_result_bytes_max and at most queue_value_bytes_max."}

operations:
  create:
    message: 950
    doc: Start a file or a pipe. It needs write access to the route.
    needs: transfer
    access:
      level: session
      also:
        - {level: write, scheme: kv, of: the payload's keyspace, optional: true}
        - {level: send, scheme: queue, of: the payload's queue, optional: true, unless: value}
        - {level: consume, scheme: queue, of: the queue of a value, optional: true, with: value}
        - {level: write, scheme: stream, of: the payload's stream, optional: true}
        - {level: exchange, scheme: rpc, of: the payload's RPC route, optional: true}
    audit: none
    checked_by_handler: true
    request:
      - {name: route, type: string, bound: route_bytes_max, doc: "The queue, keyspace, stream or call that the payload is for."}
      - {name: pipe, type: bool, doc: Hand each block to one reader instead of storing it.}
      - {name: value, type: bool, needs: job_history, presence: tail_flag, doc: "The file is a step's value, a signal or a result in that queue. It needs consume access instead, and may exceed the tenant's limits."}
    reply:
      - {name: id, type: uuid, role: capability, doc: "Names the payload and permits reading it, within the tenant."}
      - {name: key, type: uuid, role: capability, doc: Permits writing it.}
    errors: [ATTACHMENT_BAD_REQUEST, ATTACHMENT_BUSY, ATTACHMENT_FULL, ATTACHMENT_BACKEND_ERROR, ATTACHMENT_UNAUTHORIZED]
    envelope: coded
    clauses: [T-01]

  write:
    message: 951
    doc: "Write one block. A block shorter than attachment_block_bytes is the last."
    needs: transfer
    access: {level: session}
    audit: none
    request:
      - {name: key, type: uuid, role: capability, doc: From CREATE.}
      - {name: block, type: u32, doc: "The number of the block, from 0."}
      - {name: crc, type: u32, doc: "The CRC-32 of the data, started from the number of the block."}
      - {name: data, type: bytes, bound: attachment_block_bytes, doc: The block.}
    reply: []
    parks: true
    errors: [ATTACHMENT_BAD_REQUEST, ATTACHMENT_BUSY, ATTACHMENT_NOT_FOUND, ATTACHMENT_CORRUPT, ATTACHMENT_TOO_LARGE, ATTACHMENT_FULL,
             ATTACHMENT_ABORTED, ATTACHMENT_BACKEND_ERROR, REQUEST_CANCELLED]
    envelope: coded
    clauses: [T-02]

  read:
    message: 952
    doc: Read one block. A block after the last one is empty.
    needs: transfer
    access: {level: session}
    audit: none
    request:
      - {name: id, type: uuid, role: capability, doc: The payload.}
      - {name: block, type: u32, doc: "The number of the block, from 0."}
    reply:
      - {name: crc, type: u32, doc: As its writer computed it.}
      - {name: data, type: bytes, bound: attachment_block_bytes, doc: The block.}
    parks: true
    errors: [ATTACHMENT_BAD_REQUEST, ATTACHMENT_BUSY, ATTACHMENT_NOT_FOUND, ATTACHMENT_CORRUPT, ATTACHMENT_ABORTED, ATTACHMENT_BACKEND_ERROR,
             REQUEST_CANCELLED]
    envelope: coded
    clauses: [T-03]

  drop:
    message: 953
    doc: Cancel a pipe or an unfinished upload. Any other payload stays.
    needs: transfer
    access: {level: session}
    audit: none
    request:
      - {name: id, type: uuid, role: capability, doc: The payload.}
    reply: []
    errors: [ATTACHMENT_BAD_REQUEST, ATTACHMENT_BUSY]
    envelope: coded
    clauses: [T-04]

  ticket:
    message: 954
    doc: "Return this session's ticket, with which a second session moves blocks on its behalf."
    needs: tickets
    access: {level: session}
    audit: none
    request: []
    reply:
      - {name: ticket, type: string, bound: ticket_bytes_max, role: secret, doc: Presented in CONNECT in place of a token. It ends with this session.}
    errors: [ATTACHMENT_BAD_REQUEST, ATTACHMENT_BUSY]
    envelope: coded
    clauses: [T-50]

http:
  endpoints:
    upload:
      streams: upload
      doc: >-
        Stores the raw request body as a file. Pass the reply as attachment, body_file, value_file or result_file
        within attachment_idle_ms. Do not call it through a generated client without checking the reply's size: Java's library
        native sends the path of a file in place of its content. A body up to http_body_bytes_max needs no upload.
      request:
        add:
          route: {type: string, required: true, doc: "The queue, keyspace, stream or call that the file is for."}
          value: {type: bool, doc: "The file is a step's value, a signal or a result in that queue. It then needs consume access in place of send, and has at most queue_value_bytes_max."}
    download:
      streams: download
      doc: Returns a large body, a large value or an attachment. A JSON reply has this URL.
      request:
        add:
          id: {type: uuid, required: true, doc: The file.}
          size: {type: long, doc: Its length in bytes.}
  withheld:
    - {calls: [create, write, read, drop, ticket], doc: Use attachment.upload and attachment.download.}
