# yaml-language-server: $schema=../schema.json
id: CLIENT-ADDRESSES
title: a client gets past a dead and a frozen address of its list, and continues with the next one after a loss
proves: [W-25, W-26]
refuses: [W-25, W-28]
codes: [config.invalid]
subject: client
time: virtual
steps:
  - fake: f1
    script: {hello: {off: true}}
  - link: dead
    save: {dead: url}
  - link: frozen
    to: f1
    save: {frozen: url}
  - link: a
    save: {a: url}
  - link: b
    save: {b: url}
  - shut: dead
    as: dark
  - connect: c1
    through: a
    args: {url: "${dead},${frozen},${a}, ${b}"}
    call: dialing
  - await: {link: frozen, dir: up, message: session.connect}
  - settle: all
  - advance: {ms: 499, only: driver}
  - count: {link: a, dir: up, message: session.connect, is: 0}
  - advance: {ms: 2, only: driver}
  - join: dialing
    ok: {state: ready}
  - cut: a
  - event: {of: c1, ev: client.state, where: {state: reconnecting}}
  - settle: all
  - advance: {ms: 250, only: driver}
  - event: {of: c1, ev: client.state, where: {state: ready, sessions: 2}}
  - count: {link: b, dir: up, message: session.connect, min: 1}
  - mark: bad
  - each:
      in:
        - {name: mixed, url: "${a},wss://127.0.0.1:1"}
        - {name: member, url: "${a},http://127.0.0.1:1"}
        - {name: relative, url: "${a},unix://run/fitz.sock"}
      var: row
      steps:
        - connect: $row.name
          through: a
          args: {url: $row.url}
          err: {code: config.invalid}
  - count: {link: a, dir: up, message: session.connect, since: bad, is: 0}
