# yaml-language-server: $schema=../schema.json
id: VALUES-SDK
title: a step's value, a signal and a result above 16 KiB are uploaded, and every read returns them whole
subject: client
transports: [tcp]
time: virtual
auth: [anonymous]
auth_reason: "VALUES-LARGE sends the same requests with a JWT"
proves: [Q-218, Q-219]
refuses: [Q-218, Q-219]
needs: [queue, methods, transfer]
small_bodies: "it tests a size limit"
budget_ms: 60000
vars:
  R: "queue://$REALM/a/b"
  inline: {$repeat: {text: x, times: 16384}}
  least: {$repeat: {text: x, times: 16385}}
  least_hex: {$repeat: {text: "78", times: 16385}}
  draft: {$repeat: {text: "79", times: 70000}}
steps:
  - connect: c1
  - {do: method.call, on: c1, args: {method: queue.send, values: {route: $R, body: order}}, save: {id: values}}
  - {do: method.call, on: c1, args: {method: queue.set_step, values: {route: $R, message_id: $id, name: small, value: $inline}}}
  - count: {link: c1, dir: up, message: attachment.create, is: 0}
  - {do: method.call, on: c1, args: {method: queue.set_step, values: {route: $R, message_id: $id, name: note, value: $least}}, ok: {values: {value: $least, duplicate: "false"}}}
  - {do: method.call, on: c1, args: {method: queue.set_step, values: {route: $R, message_id: $id, name: note, value: other}}, ok: {values: {value: $least, duplicate: "true"}}}
  - {do: method.call, on: c1, args: {method: queue.signal, values: {route: $R, message_id: $id, name: review, value: $least}}}
  - do: method.call
    on: c1
    args: {method: queue.steps, values: {route: $R, message_id: $id}}
    ok: {values: [{name: small, value: $inline}, {name: note, value: $least}, {name: review, value: $least}]}
  # A later attempt gets a step's value, and so does a wait.
  - {do: queue.receive, on: c1, args: {selector: $R}, save: {a: items.0.message}}
  - {do: queue.step, args: {message: $a, name: draft, bytes: $draft}, ok: {ran: true, bytes: $draft}}
  - {do: queue.snooze, args: {message: $a, delay_ms: 100}}
  - advance: {ms: 200}
  - {do: queue.receive, on: c1, args: {selector: $R}, ok: {items: [{message: $a, attempt: 1}]}}
  - {do: queue.step, args: {message: $a, name: draft, bytes: "01"}, ok: {ran: false, bytes: $draft}}
  - {do: queue.wait_step, args: {message: $a, name: review}, ok: {state: done, bytes: $least_hex}}
  - {do: queue.complete, args: {message: $a}}
  - do: method.call
    on: c1
    args: {method: queue.send, values: {route: "${R}2", body: report, keep_finished: "60000"}}
    save: {report: values}
  - {do: queue.receive, on: c1, args: {selector: "${R}2"}, save: {b: items.0.message}}
  - {do: queue.set_result, args: {message: $b, bytes: $least_hex}}
  - {do: queue.complete, args: {message: $b}}
  - {do: method.call, on: c1, args: {method: queue.get, values: {route: "${R}2", message_id: $report}}, ok: {values: {result: $least}}}
