# yaml-language-server: $schema=../schema.json
id: BLOCKS-FILE
title: a file takes intact blocks in order, from any session, and can be read once it is complete
proves: [T-01, T-02, T-03, T-04, T-05]
refuses: [T-02, T-03, T-04, T-05]
codes: [ATTACHMENT_BAD_REQUEST, ATTACHMENT_CORRUPT, ATTACHMENT_NOT_FOUND]
subject: broker
time: real
vars: {Q: "queue://$REALM/a/q", full: {$repeat: {text: a, times: $bound.attachment_block_bytes}}}
steps:
  - {peer: p, capabilities: [lifecycle, transfer]}
  - {peer: q, capabilities: [lifecycle, transfer]}
  - {do: attachment.create, on: p, args: {route: "notice://$REALM/a/n", pipe: false}, err: ATTACHMENT_BAD_REQUEST}
  - {do: attachment.create, on: p, args: {route: $Q, pipe: false}, save: {id: id, key: key}}
  - {do: attachment.write, on: p, args: {key: $id, block: 0, crc: 265198962, data: $full}, err: ATTACHMENT_NOT_FOUND}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 11754904, data: $full}, err: ATTACHMENT_CORRUPT}
  - {do: attachment.write, on: p, args: {key: $key, block: 1, crc: 20863366, data: end}, err: ATTACHMENT_BAD_REQUEST}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 265198962, data: $full}}
  - {do: attachment.read, on: q, args: {id: $id, block: 0}, err: ATTACHMENT_NOT_FOUND}
  - {do: attachment.write, on: q, args: {key: $key, block: 0, crc: 16528305, data: end}, err: ATTACHMENT_BAD_REQUEST}
  - {do: attachment.write, on: q, args: {key: $key, block: 0, crc: 265198962, data: $full}}
  - {do: attachment.write, on: q, args: {key: $key, block: 1, crc: 20863366, data: end}}
  - {do: attachment.write, on: p, args: {key: $key, block: 1, crc: 20863366, data: end}}
  - {do: attachment.drop, on: p, args: {id: $id}}
  - {do: attachment.read, on: q, args: {id: $id, block: 1}, ok: {crc: 20863366, data: {$bytes: end}}}
  - {do: attachment.read, on: q, args: {id: $id, block: 0}, ok: {crc: 265198962, data: {$len: $bound.attachment_block_bytes}}}
  - {do: attachment.read, on: q, args: {id: $id, block: 2}, ok: {crc: 2, data: {$len: 0}}}
  - {do: attachment.create, on: p, args: {route: $Q, pipe: false}, save: {id: id, key: key}}
  - {do: attachment.drop, on: p, args: {id: $id}}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 16528305, data: end}, err: ATTACHMENT_NOT_FOUND}
