# Bodies for the type All of probe.yaml. A language lists the invalid ones that it accepts, each with
# its reason, in LANGUAGE/lenient.yaml.

# Every language reads these, and writes the same values back, or those of `writes`.
valid:
  - name: least
    body: '{"from":"a","tags":[]}'
  - name: unknown field
    body: '{"from":"a","tags":[],"zzz":{"a":[1]}}'
  - name: null optional
    body: '{"from":"a","tags":[],"small":null,"at":null,"pay":null,"color":null,"counts":null,"data":null}'
    writes: '{"from":"a","tags":[]}'
  - name: zeros
    body: '{"from":"a","tags":[],"small":0,"flag":false,"data":"","counts":{},"grid":[]}'
  - name: i64 max
    body: '{"from":"a","tags":[],"bigId":9223372036854775807}'
  - name: i64 min
    body: '{"from":"a","tags":[],"bigId":-9223372036854775808}'
  - name: 2^53+1 in map and union
    body: '{"from":"a","tags":[],"counts":{"a":9007199254740993},"pay":{"kind":"card","last4":"1","limit":9007199254740993}}'
  - name: i32 min
    body: '{"from":"a","tags":[],"small":-2147483648}'
  - name: integer as real
    body: '{"from":"a","tags":[],"real":3}'
  - name: large real
    body: '{"from":"a","tags":[],"real":1e21}'
  - name: real with all digits
    body: '{"from":"a","tags":[],"real":100000000000000000000}'
  - name: time with offset
    body: '{"from":"a","tags":[],"at":"2030-01-01T02:00:00.123+02:00"}'
  - name: nanoseconds
    body: '{"from":"a","tags":[],"at":"2030-01-01T00:00:00.123456789Z"}'
  - name: bytes
    body: '{"from":"a","tags":[],"data":"+/8="}'
  - name: enum
    body: '{"from":"a","tags":[],"color":"dark-blue"}'
  - name: tag last
    body: '{"from":"a","tags":[],"pay":{"last4":"1","kind":"card"}}'
  - name: empty variant
    body: '{"from":"a","tags":[],"pay":{"kind":"cash","x":1}}'
  - name: astral
    body: '{"from":"\ud83d\ude00<&>\u0000","tags":["é"]}'
  - name: map key __proto__
    body: '{"from":"a","tags":[],"counts":{"__proto__":1,"Ab":2}}'
  - name: nested
    body: '{"from":"a","tags":[],"grid":[[0.1],[]],"children":[{"from":"a","tags":[]}]}'
  - name: unknown field in other case
    body: '{"from":"a","tags":[],"Small":"x"}'
  - name: unknown field in other case, same type
    body: '{"from":"a","tags":[],"small":1,"SMALL":2}'
  - name: ID before id
    body: '{"from":"a","tags":[],"ID":"x","id":"y"}'
  - name: ID without id
    body: '{"from":"a","tags":[],"ID":"x"}'
  - name: tag in other case
    body: '{"from":"a","tags":[],"pay":{"kind":"cash","KIND":"card","Last4":1}}'
  - name: known variant, open
    body: '{"from":"a","tags":[],"move":{"type":"up","by":2147483647}}'
  - name: null optional in a variant
    body: '{"from":"a","tags":[],"pay":{"kind":"card","last4":"","limit":null}}'
    writes: '{"from":"a","tags":[],"pay":{"kind":"card","last4":""}}'
  - name: time before 1970
    body: '{"from":"a","tags":[],"at":"1969-12-31T23:59:59.5-00:30"}'
  - name: first year
    body: '{"from":"a","tags":[],"at":"0001-01-01T00:00:00Z"}'
  - name: last year
    body: '{"from":"a","tags":[],"at":"9999-12-31T23:59:59.999Z"}'
  - name: extreme reals
    body: '{"from":"a","tags":[],"grid":[[5e-324,1.7976931348623157e308,0.30000000000000004,-2.5E+3]]}'
  - name: largest offset
    body: '{"from":"a","tags":[],"at":"2030-01-01T00:00:00+23:59"}'
  - name: time in lower case
    body: '{"from":"a","tags":[],"at":"2030-01-01t00:00:00z"}'
    writes: '{"from":"a","tags":[],"at":"2030-01-01T00:00:00Z"}'
  - name: time with 20 digits
    body: '{"from":"a","tags":[],"at":"2030-01-01T00:00:00.12345678901234567890Z"}'
  - name: negative zero
    body: '{"from":"a","tags":[],"real":-0.0,"grid":[[-0,-0e0,0]]}'
  - name: repeated names
    body: '{"from":"b","tags":["b"],"from":"a","tags":[],"small":1,"small":null,"counts":{"a":1,"a":2},"real":-0.0}'
    writes: '{"from":"a","tags":[],"counts":{"a":2},"real":-0.0}'
  - name: repeated names in a variant
    body: '{"from":"a","tags":[],"pay":{"kind":"card","last4":"1","limit":1,"kind":"card","limit":9007199254740993}}'
    writes: '{"from":"a","tags":[],"pay":{"kind":"card","last4":"1","limit":9007199254740993}}'
  - name: strings that resemble a lone surrogate
    body: '{"from":"\\ud800\ufffd","tags":["\\\uD83D\uDE00"]}'
  - name: variant without its union
    body: '{"from":"a","tags":[],"cards":[{"last4":"1","kind":"card"}]}'
  - name: other names in code
    body: >-
      {"from":"a","tags":[],"names":{"+1":1,"-1":2,"-":"a","a,omitzero":"b","2fa":true,"id":"c","_id":"d","ID":"e",
      "left":"f","right":"g","first name.x":"h","\"it's\" `\\n` ${a} {b} %s */":"i","größe \ud83d\ude00":"+/8=",
      "?":["+1","-1","<","é","a \"b\" \\"],"!":{"2 'type'":"+"}}}
  - name: unknown members at every depth
    body: >-
      {"a":1,"from":"a","tags":[],"children":[{"from":"b","tags":[],"b":[2],"cards":[{"kind":"card","last4":"1","c":"3"}]}],
      "pay":{"d":{"e":[null,{"f":null}]},"kind":"card","last4":"1"},"move":{"type":"up","by":1,"g":false}}
  - name: numbers in unknown members
    body: >-
      {"from":"a","tags":[],"a":9007199254740993,"b":[-9223372036854775808,18446744073709551615],
      "pay":{"kind":"cash","c":{"d":9223372036854775807}}}
  - name: long numbers in unknown members
    body: >-
      {"from":"a","tags":[],"a":0.1234567890123456789012345,"b":[123456789012345678901234567890],
      "pay":{"kind":"cash","c":{"d":19.990000000000000000001}},"move":{"type":"down","by":0.10000000000000000001}}
  - name: text in unknown members
    body: '{"from":"a","tags":[],"":"é<&>\u0000\"\\","\ud83d\ude00\"\\":1,"__proto__":{"toJSON":1},"constructor":2}'
  - name: unknown member with a field's name in code
    body: '{"from":"a","tags":[],"big_id":"x","BigId":"y","BigID":"z","from_":1,"_unknown":2,"unknown":3}'
  - name: repeated unknown member
    body: '{"from":"a","tags":[],"a":1,"a":2}'
    writes: '{"from":"a","tags":[],"a":2}'
  - name: retired fields
    body: '{"from":"a","tags":[],"gone":1,"coins":2,"pay":{"kind":"cash","coins":3,"gone":4}}'
    writes: '{"from":"a","tags":[],"coins":2,"pay":{"kind":"cash","gone":4}}'
  - name: unknown variant, open
    body: '{"from":"a","tags":[],"move":{"by":"x","type":"down","tag":1,"far":[9007199254740993,null]}}'
  - name: unknown variant with only its tag
    body: '{"from":"a","tags":[],"move":{"type":"down"}}'
  - name: retired variant, open
    body: '{"from":"a","tags":[],"move":{"type":"sideways","by":1}}'
  - name: null as free JSON is absent
    body: '{"from":"a","tags":[],"free":null}'
    writes: '{"from":"a","tags":[]}'
  - name: text in free JSON
    body: '{"from":"a","tags":[],"free":{"\ud83d\ude00":"é<&>\u0000\\ud800","__proto__":{"toJSON":1}},"items":["é<\"",false]}'
  - name: reals in free JSON
    body: '{"from":"a","tags":[],"free":{"grid":[1.0,-0,-0.0,1e21,5e-324,1.7976931348623157e308,0.30000000000000004]}}'
  - name: repeated names in free JSON
    body: '{"from":"a","tags":[],"free":{"a":1,"a":2}}'

# Every language reads these, and writes the same text back, or that of `writes`.
exact:
  - name: order of members
    body: '{"from":"a","tags":[],"free":{"z":1,"a":{"y":[],"b":{}},"m":[{"c":true,"B":"x"}]}}'
  - name: integers of 64 bits
    body: '{"from":"a","tags":[],"free":[9007199254740991,9007199254740993,-9223372036854775808,18446744073709551615,0.1]}'
  - name: nulls inside
    body: '{"from":"a","tags":[],"free":{"a":null,"b":[null]},"extras":{"a":null,"b":{"z":1,"y":2}},"items":[null,[null]]}'
  - name: scalars
    body: '{"from":"a","tags":[],"free":false,"items":[0,"",9007199254740993,"1.5",-2.5]}'
  - name: in a variant
    body: '{"from":"a","tags":[],"remark":{"kind":"note","body":{"z":18446744073709551615,"kind":null,"a":0.5}}}'
  - name: white space
    body: '{"from":"a","tags":[],"free": { "z" : [ 1 , " " ] , "a" : 2 } }'
    writes: '{"from":"a","tags":[],"free":{"z":[1," "],"a":2}}'
  - name: beside a repeated field
    body: '{"from":"b","from":"a","tags":[],"free":{"z":18446744073709551615,"a":1}}'
    writes: '{"from":"a","tags":[],"free":{"z":18446744073709551615,"a":1}}'

# Reading these fails with payload.invalid.
invalid:
  missing string: '{"tags":[]}'
  null string: '{"from":null,"tags":[]}'
  missing list: '{"from":"a"}'
  null list: '{"from":"a","tags":null}'
  null item: '{"from":"a","tags":[null]}'
  required in other case: '{"From":"a","tags":[]}'
  field under its name in code: '{"from":"a","tags":[],"names":{"plusOne":1,"plus_one":1,"PlusOne":1,"a,omitzero":""}}'
  value under its name in code: '{"from":"a","tags":[],"names":{"+1":1,"a,omitzero":"","?":["up"]}}'
  missing field with a comma: '{"from":"a","tags":[],"names":{"+1":1}}'
  i32 overflow: '{"from":"a","tags":[],"small":2147483648}'
  i64 overflow: '{"from":"a","tags":[],"bigId":9223372036854775808}'
  number as string: '{"from":"a","tags":[],"bigId":"5"}'
  fraction: '{"from":"a","tags":[],"small":1.5}'
  1.0 as integer: '{"from":"a","tags":[],"small":1.0}'
  bool as number: '{"from":"a","tags":[],"small":true}'
  no zone: '{"from":"a","tags":[],"at":"2030-01-01T00:00:00"}'
  30 February: '{"from":"a","tags":[],"at":"2030-02-30T00:00:00Z"}'
  url base64: '{"from":"a","tags":[],"data":"-_8="}'
  unknown enum: '{"from":"a","tags":[],"color":"green"}'
  unknown variant, closed: '{"from":"a","tags":[],"pay":{"kind":"coin"}}'
  no tag: '{"from":"a","tags":[],"pay":{"last4":"1"}}'
  bad known variant, open: '{"from":"a","tags":[],"move":{"type":"up","by":"x"}}'
  array for object: '["a",[]]'
  bytes as numbers: '{"from":"a","tags":[],"data":[1,2]}'
  null in a map: '{"from":"a","tags":[],"counts":{"a":null}}'
  null in a list of lists: '{"from":"a","tags":[],"grid":[null]}'
  number as enum: '{"from":"a","tags":[],"color":0}'
  enum in other case: '{"from":"a","tags":[],"color":"Red"}'
  no tag, open: '{"from":"a","tags":[],"move":{"by":1}}'
  date without time: '{"from":"a","tags":[],"at":"2030-01-01"}'
  null body: 'null'
  array for variant: '{"from":"a","tags":[],"move":["up",1]}'
  object as enum: '{"from":"a","tags":[],"color":{"red":null}}'
  leap second: '{"from":"a","tags":[],"at":"2016-12-31T23:59:60Z"}'
  time without seconds: '{"from":"a","tags":[],"at":"2030-01-01T00:00Z"}'
  lone surrogate: '{"from":"\ud800","tags":[]}'
  lone low surrogate: '{"from":"a","tags":["\uDC00\uD800"]}'
  lone surrogate in a key: '{"from":"a","tags":[],"counts":{"\ud800\u0041":1}}'
  -0 as integer: '{"from":"a","tags":[],"small":-0}'
  real overflow: '{"from":"a","tags":[],"real":1e999}'
  year 0: '{"from":"a","tags":[],"at":"0000-12-31T23:59:59Z"}'
  year 10000 in UTC: '{"from":"a","tags":[],"at":"9999-12-31T23:59:59-01:00"}'
  offset of a day: '{"from":"a","tags":[],"at":"2030-01-01T00:00:00+24:00"}'
  offset with 60 minutes: '{"from":"a","tags":[],"at":"2030-01-01T00:00:00+00:60"}'
  decimal comma: '{"from":"a","tags":[],"at":"2030-01-01T00:00:00,5Z"}'
  time with a space: '{"from":"a","tags":[],"at":"2030-01-01 00:00:00Z"}'
  base64 without padding: '{"from":"a","tags":[],"data":"+/8"}'
  base64 with a line break: '{"from":"a","tags":[],"data":"AAAA\n+/8="}'
  other tag without the union: '{"from":"a","tags":[],"cards":[{"kind":"cash","last4":"1"}]}'
  no tag without the union: '{"from":"a","tags":[],"cards":[{"last4":"1"}]}'
  missing free JSON: '{"from":"a","tags":[],"remark":{"kind":"note"}}'
  null as required free JSON: '{"from":"a","tags":[],"remark":{"kind":"note","body":null}}'
  overflow as free JSON: '{"from":"a","tags":[],"free":1e999}'
  overflow inside free JSON: '{"from":"a","tags":[],"free":{"a":[-1e999]}}'
  lone surrogate in free JSON: '{"from":"a","tags":[],"free":["\ud800"]}'
  lone surrogate in a name of free JSON: '{"from":"a","tags":[],"free":{"\udc00":1}}'
  list as a map of free JSON: '{"from":"a","tags":[],"extras":[]}'
  text after the value: '{"from":"a","tags":[]} 1'
  not UTF-8: !!binary eyJmcm9tIjoi/yIsInRhZ3MiOltdfQ== # {"from":"\xff","tags":[]}
