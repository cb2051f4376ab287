# yaml-language-server: $schema=../schema.json
id: CONTROL-PLACES
title: a replacement keeps its position, and a group runs by time and competes with its highest priority
proves: [Q-66, Q-68]
subject: broker
transports: [tcp]
time: virtual
vars:
  R: "queue://$REALM/a/replaced"
  T: "queue://$REALM/a/timed"
  U: "queue://$REALM/a/urgent"
steps:
  - {peer: p, capabilities: [lifecycle, job_control]}
  - {do: queue.enqueue_batch, on: p, args: {route: $R, entries: [{body: a}, {body: old, unique: k}, {body: b}]}}
  - {do: queue.enqueue, on: p, args: {route: $R, body: new, unique: k, replace: true}}
  - {do: queue.enqueue_batch, on: p, args: {route: $T, entries: [{body: suspend, group: g, delay: 2}, {body: activate, group: g, delay: 1}]}}
  - {do: queue.enqueue_batch, on: p, args: {route: $U, entries: [{body: other}, {body: digest, group: g, priority: -10}, {body: reset, group: g, priority: 100}]}}
  - advance: {ms: 3000}
  - restart_broker: b1
  - {peer: w, capabilities: [lifecycle, job_control]}
  - {do: queue.take, on: w, args: {selector: $R, reservation: 60, batch: 9, wait: 0, settles: true}, ok: {deliveries: [{body: a}, {body: new}, {body: b}]}}
  - {do: queue.take, on: w, args: {selector: $T, reservation: 60, batch: 9, wait: 0, settles: true}, ok: {deliveries: [{body: activate}]}}
  - {do: queue.take, on: w, args: {selector: $U, reservation: 60, batch: 9, wait: 0, settles: true}, ok: {deliveries: [{body: digest}, {body: other}]}}
