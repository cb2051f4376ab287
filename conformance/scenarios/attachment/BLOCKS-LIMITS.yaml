# yaml-language-server: $schema=../schema.json
id: BLOCKS-LIMITS
title: a limit fails one transfer, and idle transfers and files without an owner are removed
proves: [T-08, T-12, T-14]
refuses: [T-08, T-12, T-14]
codes: [ATTACHMENT_TOO_LARGE, ATTACHMENT_FULL, ATTACHMENT_BUSY, ATTACHMENT_NOT_FOUND, ATTACHMENT_ABORTED]
subject: broker
time: virtual
broker: {settings: {limits: {attachment_idle_ms: 1000, attachment_bytes_max: 100, attachments_per_family_max: 3, attachment_pipe_bytes_max: 6000000}}}
vars: {R: "rpc://$REALM/a", full: {$repeat: {text: a, times: $bound.attachment_block_bytes}}}
steps:
  - {peer: p, capabilities: [lifecycle, transfer]}
  - {do: attachment.create, on: p, args: {route: $R, pipe: false}, save: {key: key}}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 265198962, data: $full}, err: ATTACHMENT_TOO_LARGE}
  - settle: all
  - {do: attachment.create, on: p, args: {route: $R, pipe: true}, save: {pipe: id}}
  - {do: attachment.create, on: p, args: {route: $R, pipe: true}, err: ATTACHMENT_BUSY}
  - {do: attachment.create, on: p, args: {route: $R, pipe: false}, save: {file: id, key: key}}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 16528305, data: end}}
  - {do: attachment.create, on: p, args: {route: $R, pipe: false}, save: {key: key}}
  - {do: attachment.create, on: p, args: {route: $R, pipe: false}, err: ATTACHMENT_FULL}
  - advance: {ms: 999}
  - settle: all
  - {do: attachment.read, on: p, args: {id: $file, block: 0}}
  - advance: {ms: 1}
  - settle: all
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 16528305, data: end}, err: ATTACHMENT_NOT_FOUND}
  - {do: attachment.read, on: p, args: {id: $pipe, block: 0}, err: ATTACHMENT_ABORTED}
  - repeat: {times: 2, steps: [{advance: {s: 1}}, {settle: all}]}
  - {do: attachment.read, on: p, args: {id: $file, block: 0}, err: ATTACHMENT_NOT_FOUND}
