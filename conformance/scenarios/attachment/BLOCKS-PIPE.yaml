# yaml-language-server: $schema=../schema.json
id: BLOCKS-PIPE
title: a pipe hands each block to one reader, and fails at both ends when it is cut
proves: [T-06, T-07]
refuses: [T-06, T-07]
codes: [ATTACHMENT_BAD_REQUEST, ATTACHMENT_CORRUPT, ATTACHMENT_ABORTED]
subject: broker
time: real
vars: {R: "rpc://$REALM/a", full: {$repeat: {text: a, times: $bound.attachment_block_bytes}}}
steps:
  - {peer: p, capabilities: [lifecycle, transfer]}
  - {peer: q, capabilities: [lifecycle, transfer]}
  - {do: attachment.create, on: p, args: {route: $R, pipe: true}, save: {id: id, key: key}}
  - {start: attachment.write, on: p, args: {key: $key, block: 0, crc: 265198962, data: $full}, call: first}
  - {do: attachment.read, on: q, args: {id: $id, block: 0}, ok: {crc: 265198962}}
  - join: first
  - {start: attachment.write, on: p, args: {key: $key, block: 1, crc: 20863366, data: end}, call: last}
  - {do: attachment.read, on: p, args: {id: $id, block: 1}, err: ATTACHMENT_BAD_REQUEST}
  - {do: attachment.read, on: q, args: {id: $id, block: 1}, ok: {crc: 20863366, data: {$bytes: end}}}
  - join: last
  - {do: attachment.read, on: q, args: {id: $id, block: 2}, ok: {data: {$len: 0}}}
  - {do: attachment.create, on: p, args: {route: $R, pipe: true}, save: {id: id, key: key}}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 20863366, data: end}, err: ATTACHMENT_CORRUPT}
  - {do: attachment.read, on: q, args: {id: $id, block: 1}, err: ATTACHMENT_ABORTED}
