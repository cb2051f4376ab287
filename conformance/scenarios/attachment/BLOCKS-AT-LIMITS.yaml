# yaml-language-server: $schema=../schema.json
id: BLOCKS-AT-LIMITS
title: a file of the largest size is stored, and a pipe that has ended frees its window
proves: [T-14]
subject: broker
time: virtual
broker: {settings: {limits: {attachment_bytes_max: 3, attachments_per_family_max: 2, attachment_pipe_bytes_max: 6000000}}}
vars: {R: "rpc://$REALM/a"}
steps:
  - {peer: p, capabilities: [lifecycle, transfer]}
  - {do: attachment.create, on: p, args: {route: $R, pipe: false}, save: {key: key}}
  - {do: attachment.write, on: p, args: {key: $key, block: 0, crc: 16528305, data: end}}
  - {do: attachment.create, on: p, args: {route: $R, pipe: true}, save: {pipe: id}}
  - {do: attachment.drop, on: p, args: {id: $pipe}}
  - {do: attachment.create, on: p, args: {route: $R, pipe: true}}
