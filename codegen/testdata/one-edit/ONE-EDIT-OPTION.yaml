id: ONE-EDIT-OPTION
title: the option that option.patch adds to consume is checked, and reaches the worker
proves: [Q-32]
subject: client
time: virtual
needs: [queue, workers]
vars: {R: "queue://$REALM/a/b"}
steps:
  - connect: c1
  - each: {in: ["0a", "0b", "0c", "0d"], var: body, steps: [{do: queue.send, on: c1, args: {route: $R, bytes: $body}}]}
  - {do: queue.consume, on: c1, as: k0, args: {selector: $R, spare_slots: 9}, err: config.invalid}
  - {do: queue.consume, on: c1, as: k1, args: {selector: $R, concurrency: 1, spare_slots: 2}}
  - each: {in: ["0a", "0b", "0c"], var: body, steps: [{event: {of: k1, ev: queue.message, where: {bytes: $body}}}]}
  - settle: all
  - events: {of: k1, ev: queue.message, is: 3}
