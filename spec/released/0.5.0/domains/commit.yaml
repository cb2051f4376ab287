# yaml-language-server: $schema=../schema/domain.schema.json
domain: commit
number: 8
doc: "Changes to keyspaces, streams and queues that take effect together or not at all."
mistakes: {malformed: COMMIT_BAD_REQUEST, not_accepted: COMMIT_BUSY}

enums:
  level:
    type: u8
    closed: true
    doc: How far a change has come.
    values:
      accepted: {value: 0, doc: The broker has applied it and can still lose it in a crash.}
      stored: {value: 1, doc: It is flushed to disk.}
      replicated: {value: 2, doc: A majority of a cluster has flushed it.}

structs:
  fence:
    doc: A grant of a lease.
    fields:
      - {name: route, type: string, bound: route_bytes_max, doc: The lease.}
      - {name: fencing_token, type: u64, role: capability, doc: The fencing token of the grant.}
      - {name: broker_lifetime_id, type: uuid, doc: The broker lifetime in which it was granted.}
  header:
    doc: One header of a message.
    fields:
      - {name: key, type: string, bound: queue_header_name_bytes_max, doc: The name.}
      - {name: value, type: string, bound: queue_headers_bytes_max, doc: The value.}
  file:
    doc: A payload that travels in blocks and belongs to an item of this message.
    fields: [{include: file}]
  value_file:
    doc: A file that holds a result above queue_result_bytes_max.
    fields: [{include: value_file}]
  parent:
    doc: A step of a job that has other jobs as its children.
    fields: [{include: step_address}]

unions:
  part:
    tag: u8
    doc: "One part of a commit. Its own domain checks its route and sizes."
    variants:
      put:
        value: 0
        doc: Set the value of a key. The result is its version.
        fields:
          - {name: route, type: string, bound: route_bytes_max, doc: The keyspace.}
          - {name: key, type: bytes, bound: record_value_max, doc: The key.}
          - {name: value, type: bytes, bound: record_value_max, doc: The value.}
          - {name: ttl, type: u64, unit: ms, min: 1, presence: flag, doc: How long the key lives.}
          - {name: if_version, type: u64, presence: flag, doc: "The version that the key must have, or 0 if it must be absent."}
      insert:
        value: 1
        doc: Set the value of a key that is absent. The result is its version.
        fields:
          - {name: route, type: string, bound: route_bytes_max, doc: The keyspace.}
          - {name: key, type: bytes, bound: record_value_max, doc: The key.}
          - {name: value, type: bytes, bound: record_value_max, doc: The value.}
          - {name: ttl, type: u64, unit: ms, min: 1, presence: flag, doc: How long the key lives.}
      remove:
        value: 2
        doc: Remove a key. The result is 0.
        fields:
          - {name: route, type: string, bound: route_bytes_max, doc: The keyspace.}
          - {name: key, type: bytes, bound: record_value_max, doc: The key.}
          - {name: if_version, type: u64, presence: flag, doc: "The version that the key must have, or 0 if it must be absent."}
      check:
        value: 3
        doc: Require a version of a key. The result is that version.
        fields:
          - {name: route, type: string, bound: route_bytes_max, doc: The keyspace.}
          - {name: key, type: bytes, bound: record_value_max, doc: The key.}
          - {name: version, type: u64, doc: "The version, or 0 if the key must be absent."}
      append:
        value: 4
        doc: Append one record. The result is its offset.
        fields:
          - {name: route, type: string, bound: route_bytes_max, doc: The stream.}
          - {name: body, type: bytes, bound: record_value_max, doc: The body.}
          - {name: metadata, type: bytes, bound: record_value_max, doc: "The metadata, or nothing."}
          - {name: discriminator, type: string, bound: stream_discriminator_bytes_max, doc: "What filters look at, or nothing."}
          - {name: expected_offset, type: u64, presence: flag, doc: "The offset that the record must get, counting earlier parts."}
          - {name: headers, type: list<header>, bound: stream_headers_max, bytes: stream_headers_bytes_max, needs: stream_control, presence: flag, doc: Strings that readers and consumers get with the record.}
      send:
        value: 5
        doc: "Store one message. The result is its ID, or that of the unfinished job with its unique key."
        fields:
          - {name: route, type: string, bound: route_bytes_max, doc: The queue.}
          - {name: body, type: bytes, bound: record_value_max, doc: The message.}
          - {name: delay, type: u64, unit: s, presence: flag, doc: How long the broker holds the message back.}
          - {name: headers, type: list<header>, bound: queue_headers_max, bytes: queue_headers_bytes_max, presence: flag, doc: Strings that every delivery carries.}
          - {name: max_attempts, type: u32, min: 1, presence: flag, doc: After this many failed attempts the message becomes a dead letter.}
          - {name: expires_after, type: u64, unit: s, min: 1, presence: flag, doc: How long after sending the message becomes a dead letter.}
          - {include: job_options}
          - {include: job_times}
          - {include: job_parent}
          - {name: after, type: list<u32>, bound: commit_parts_max, needs: flows, presence: flag, doc: "The indexes of earlier parts that send a job, from 0. They become this job's step named after, which it waits for before its first delivery."}
      complete:
        value: 6
        doc: "Remove a message in any state, and fail if it is gone. The result is 0."
        fields:
          - {name: route, type: string, bound: route_bytes_max, doc: The queue.}
          - {name: message_id, type: u64, role: opaque, doc: The message.}
          - {name: sent_at, type: u64, format: unix_ms, doc: From its delivery.}
          - {name: token, type: u64, role: capability, needs: job_control, presence: flag, doc: "The reservation. Without it, the session tells whether the commit comes from the holder."}
          - {name: result, type: bytes, bound: queue_result_bytes_max, needs: job_control, presence: flag, doc: "It becomes part of the job's record."}
          - {name: result_file, type: value_file, format: large_value, needs: job_history, presence: flag, doc: "A result above queue_result_bytes_max, in place of result."}
      increment:
        value: 7
        needs: kv_control
        doc: "Add a number to the value of a key. The result is the new value, in two's complement."
        fields:
          - {name: route, type: string, bound: route_bytes_max, doc: The keyspace.}
          - {name: key, type: bytes, bound: record_value_max, doc: The key.}
          - {name: amount, type: i64, doc: What to add.}
          - {name: ttl, type: u64, unit: ms, min: 1, presence: flag, doc: How long the key lives if this part creates it.}
  verdict:
    tag: u8
    doc: What became of the parts.
    variants:
      committed:
        value: 0
        doc: All parts are durable.
        fields:
          - {name: results, type: list<u64>, bound: commit_parts_max, bytes: reply_value_max, doc: One result for each part.}
      rejected:
        value: 1
        doc: "One part was refused, and nothing has changed."
        fields:
          - {name: part, type: u32, doc: "Its index, from 0."}
          - {name: code, type: u32, format: error_code, doc: The error that its own request would get.}
          - {name: message, type: string, bound: error_message_max, above: cut, doc: A human-readable message.}

operations:
  apply:
    message: 800
    doc: "Apply all parts or none, and reply after the fsync. Each part needs the permission of its own request."
    needs: commits
    access:
      level: session
      also:
        - {level: write, scheme: kv, of: a part's keyspace, optional: true, unless: check}
        - {level: read, scheme: kv, of: a part's keyspace, optional: true, with: check}
        - {level: write, scheme: stream, of: a part's stream, optional: true}
        - {level: send, scheme: queue, of: a part's queue, optional: true, unless: complete}
        - {level: consume, scheme: queue, of: a part's queue, optional: true, with: complete}
        - {level: write, scheme: queue, of: a part's queue, optional: true, with: replace}
        - {level: consume, scheme: queue, of: the parent's queue, optional: true, with: parent}
        - {level: write, scheme: lease, of: the fence's lease, optional: true}
    audit: {event: deletion, when: for a send with replace, routine: true}
    sessionless: true
    checked_by_handler: true
    request:
      - {name: parts, type: list<part>, bound: commit_parts_max, bytes: record_value_max, doc: "The parts, at least one."}
      - {name: fence, type: fence, presence: flag, doc: Commit only while this grant is held.}
      - {name: wait, type: u32, unit: ms, max: writer_wait_ms_max, above: clamp, doc: How long to wait for keyspaces and streams that have a writer.}
      - {name: files, type: list<file>, format: files, bound: attachment_list_max, needs: transfer, presence: tail_flag, doc: "The large bodies and attachments of the parts."}
      - {name: upload, type: uuid, format: upload, role: opaque, needs: workers, presence: tail_flag, doc: "A file that holds the parts, whose own list is then empty."}
    reply:
      - {name: verdict, type: verdict, doc: The results or the refused part.}
    parks: true
    errors: [COMMIT_BAD_REQUEST, COMMIT_BUSY, COMMIT_BACKEND_ERROR, COMMIT_FENCED, COMMIT_UNAUTHORIZED, REQUEST_CANCELLED, ATTACHMENT_BAD_REQUEST, ATTACHMENT_NOT_FOUND]
    envelope: coded
    waits_for_writer: true
    stores: true
    clauses: [X-01, X-02, X-03, X-04, X-05, X-06, Q-136]

  sync:
    message: 801
    doc: Reply when every change that this session was answered for has reached a level.
    needs: levels
    access: {level: session}
    audit: none
    request:
      - {name: level, type: level, doc: The level.}
    reply: []
    errors: [COMMIT_BAD_REQUEST, COMMIT_BUSY, COMMIT_BACKEND_ERROR, COMMIT_LEVEL_UNREACHABLE]
    envelope: coded
    clauses: [X-10]

http:
  endpoints:
    apply:
      operation: apply
      custom: true
      request:
        receipt: true
        rename: {parts.remove: delete, append.discriminator: type}
        optional: [append.metadata, append.discriminator]
        defaults: {wait: 5s}
        describe: {parts.increment: Add a number to the value of a key. The result is the new value.}
      reply:
        hide: [verdict]
        add:
          results: {type: strings, required: true, doc: "One number for each part. If a part is rejected, the request fails with that part's error."}
  withheld:
    - {calls: [sync], doc: It covers the writes of one session. Write without buffered.}
