# yaml-language-server: $schema=../schema.json
id: TLS-PINNED
title: a pinned key replaces the authority, the name and the dates, and a broker with another key gets nothing
proves: [W-29]
refuses: [W-29]
codes: [conn.refused, config.invalid]
subject: client
time: virtual
needs: [tls]
steps:
  - each:
      in: [expired, other_name, other_authority]
      var: kind
      steps:
        - link: $kind
          tls: $kind
          save: {scheme: scheme, rest: rest, pin: key}
        - connect: "c_$kind"
          through: $kind
          args: {url: "${scheme}://${pin}@${rest}"}
  - link: good
    tls: good
    save: {rest: rest, key: key}
  - connect: c1
    through: good
    args: {url: "${scheme}://${pin}@${rest}", ca_file: $CA}
    err: {code: conn.refused, text: {$contains: "the broker's key is ${key}, but the address pins ${pin}"}}
  - count: {link: good, dir: up, message: session.connect, at: read, is: 0}
  - link: plain
    save: {scheme: scheme, rest: rest}
  - connect: c2
    through: plain
    args: {url: "${scheme}://${pin}@${rest}"}
    err: {code: config.invalid, text: {$contains: a pinned key needs TLS}}
  - count: {link: plain, dir: up, message: session.connect, at: read, is: 0}
