# yaml-language-server: $schema=../schema.json
id: QUEUE-SDK-FAILURES
title: a message whose handler fails or crashes comes again after a delay that grows
proves: [Q-34]
refuses: [Q-34]
subject: client
time: virtual
needs: [queue]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0a"}, save: {a: message}}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R}}
  - each:
      in:
        - {secs: 1, wait: 1100}
        - {secs: {$min: 1, $max: 2}, wait: 2100}
        - {secs: {$min: 2, $max: 4}, wait: 4100}
        - {secs: {$min: 4, $max: 8}, wait: 0}
      var: row
      steps:
        - event: {of: k1, ev: queue.message, where: {message: $a}}
        - mark: failing
        - {do: queue.finish, of: k1, args: {message: $a, fail: broken}}
        - await: {link: c1, dir: up, message: queue.extend, since: failing, where: {message_id: $a, reservation: $row.secs}}
        - settle: all
        - advance: {ms: $row.wait}
  # Another message has its own count, and does not wait for the first.
  - {do: queue.send, on: c1, args: {route: $R, bytes: "0b"}, save: {b: message}}
  - event: {of: k1, ev: queue.message, where: {message: $b}}
  - {do: queue.finish, of: k1, args: {message: $b, crash: true}}
  - await: {link: c1, dir: up, message: queue.extend, where: {message_id: $b, reservation: 1}}
  - settle: all
  - advance: {ms: 1100}
  - event: {of: k1, ev: queue.message, where: {message: $b}}
  - count: {link: c1, dir: up, message: queue.complete, is: 0}
