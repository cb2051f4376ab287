# yaml-language-server: $schema=../schema.json
id: STORAGE-MEMORY
title: with the setting storage = memory nothing survives the process
proves: [ST-08]
subject: broker
transports: [tcp]
time: real
broker: {settings: {storage: memory}}
vars: {R: "queue://$REALM/a/q"}
steps:
  - peer: p1
  - repeat: {times: 2, steps: [{do: queue.enqueue, on: p1, args: {route: $R, body: x}}]}
  - {do: queue.reserve, on: p1, args: {selector: $R, reservation: 60}, ok: {messages: [{body: x}]}}
  - restart_broker: b1
  - peer: p2
  - {do: queue.reserve, on: p2, args: {selector: $R, reservation: 60}, ok: {messages: []}}
