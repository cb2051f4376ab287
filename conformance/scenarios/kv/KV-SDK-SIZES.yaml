# yaml-language-server: $schema=../schema.json
id: KV-SDK-SIZES
title: the largest value of a transaction fits a put, and a larger one is not sent
proves: [K-35]
refuses: [K-35]
transports: [tcp]
subject: client
time: virtual
needs: [kv, transfer]
small_bodies: "it tests a size limit"
vars: {R: "kv://r/a/b", MOST: {$sum: [$bound.kv_value_bytes_max, -11]}} # less 10 bytes of route and 1 of key
steps:
  - {connect: c1, args: {body_max: 1}} # so that no value travels in blocks
  - {do: kv.put, on: c1, args: {route: $R, key: "0a", bytes: {$repeat: {text: "00", times: $MOST}}}}
  - {do: kv.get, on: c1, args: {route: $R, key: "0a"}, ok: {bytes: {$len: {$sum: [$MOST, $MOST]}}}}
  - {do: kv.put, on: c1, args: {route: $R, key: "0a0b", bytes: {$repeat: {text: "00", times: $MOST}}}, err: config.invalid}
  - {do: kv.set, on: c1, args: {route: $R, key: "0a", bytes: {$repeat: {text: "00", times: $MOST}}, ttl_ms: 1000}, err: config.invalid}
  - set: {LONG: {$repeat: {text: "00", times: {$sum: [$bound.kv_key_bytes_max, 1]}}}}
  - {do: kv.get, on: c1, args: {route: $R, key: $LONG}, err: config.invalid}
  - {do: kv.delete, on: c1, args: {route: $R, key: $LONG}, err: config.invalid}
  - count: {link: c1, dir: up, message: kv.write, is: 1}
  - count: {link: c1, dir: up, message: kv.read, is: 1}
