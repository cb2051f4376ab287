package contract

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"
)

const (
	head = "contract: a\nformat: 1\n"

	// typed declares what the cases for entries need.
	typed = head + `types:
  T: {type: object, required: [n], properties: {n: {type: integer, format: int32}, s: {type: string}}}
  E: {enum: [eu, us]}
`
	queued   = typed + "queues:\n  q: {route: \"queue://a/b/{r}\", parameters: {r: E}, job: T}\n"
	variantA = "\n  A: {type: object, required: [k], properties: {k: {const: a}}}"
	refA     = `{$ref: "#/types/A"}`
	refB     = `{$ref: "#/types/B"}`
)

func withTypes(text string) string { return head + "types:\n  " + text + "\n" }
func withField(schema string) string {
	return withTypes("T: {type: object, properties: {f: " + schema + "}}")
}
func withRoute(route string) string { return typed + `queues: {q: {job: T, route: »"` + route + `"}}` }
func withPolicy(policy string) string {
	return typed + `queues: {q: {job: T, route: "queue://a/b/c", policy: ` + policy + "}}"
}
func withSchedule(rest string) string {
	return queued + `schedules: {s: {route: "schedule://a/b/c/d", ` + rest + "}}"
}
func withJob(job string) string {
	return withSchedule("cron: '@daily', to: q, parameters: {r: eu}, job: " + job)
}

// numbered joins count copies of a format that takes the copy's number and the next one.
func numbered(count int, format, separator string) string {
	parts := make([]string, count)
	for i := range parts {
		parts[i] = strings.NewReplacer("%1", fmt.Sprint(i), "%2", fmt.Sprint(i+1)).Replace(format)
	}
	return strings.Join(parts, separator)
}

// invalid lists files with exactly one error, which is at the ». Its line contains the message.
var invalid = []struct{ file, message string }{
	{"»", "YAML_EMPTY"},
	{"»# only a comment\n---\n", "YAML_EMPTY"},
	{"»[a]", "SHAPE: a contract must be a mapping, not a list"},
	{"»c\x00o\x00", "UTF-16 without a byte order mark"},
	{head + "»description: caf\xe9\n", "not UTF-8; save it as UTF-8"},
	{head + "types:\n»\tT: {}\n", "a tab in the indentation"},
	{head + "»---\n" + head, "YAML_DOCUMENTS"},
	{head + "»format: 1", `YAML_DUPLICATE: the key "format" is already on line 2`},
	{"{\"contract\": \"a\", \"description\": \"é\", \"format\": 1,\n\t\"x-é\": 1, »\"format\": 1}", "YAML_DUPLICATE"},
	{`{"contract": "a", "format": 1, "x-a": "\ud83d\ude00\\ud800\ufffd", "description": »"\ud83d"}`, "a lone surrogate"},
	{head + "»description: *nowhere", "an alias has no anchor"},
	{head + "x-a: &a [»*a]", "YAML_ALIAS"},
	{head + "x-a: {»<<: 5}", "YAML_MERGE"},
	{head + "x-a: {»[a]: 5}", "YAML_KEY"},
	{head + "types: »!include types.yaml", "YAML_TAG"},
	{head + "x-a: " + strings.Repeat("[", DepthMax-1) + "»[" + strings.Repeat("]", DepthMax), "nested deeper than 32"},
	{head + "x-a: &a " + strings.Repeat("[", DepthMax-1) + strings.Repeat("]", DepthMax-1) + "\nx-b: [»*a]", "nested deeper than 32"},
	{head + "types:\n»  U: {oneOf: [{$ref: #/types/T}]}\n  T: {}\n  V: {}\n", "put the reference in quotes"},
	{typed + "»keys: {k: {route: kv://a/b/{c}, value: T}}", "put a route with a {parameter} in quotes"},
	{head + "schedules:\n  s:\n»    cron: */5 * * * *\n    to: q\n", "put the cron expression in quotes"},
	{head + "schedules:\n  s:\n»    cron: * * * * *\n    to: q\n", "put the cron expression in quotes"},
	{head + "»schedules: {s: {cron: @daily}}", "put the cron expression in quotes"},
	{"»format: 1", `KEY_MISSING: a contract needs the key "contract"`},
	{"contract: a\nformat: »2\nfuture: {}", "FORMAT"},
	{"»```yaml\n" + head + "```", "a Markdown code fence"},
	{"»// mine\n" + head, "// starts no comment"},
	{"contract: »null\nformat: 1", "not null"},
	{"contract: »Shop\nformat: 1", "write it in lower case"},
	{"contract: »../x\nformat: 1", "NAME_INVALID"},
	{head + "»queue: {}", `KEY_UNKNOWN: a contract has no key "queue"; did you mean "queues"?`},
	{head + "queues: »[a]", "SHAPE: queues must be a mapping"},

	{withTypes("»2nd: {type: object}"), "NAME_INVALID"},
	{withTypes("»Größe: {type: object}"), "NAME_INVALID"},
	{withTypes("»" + strings.Repeat("A", NameBytesMax+1) + ": {type: object}"), "NAME_INVALID"},
	{withTypes("Mail: {type: object}\n  »MAIL: {type: object}"), `differs only in case from "Mail" on line 4`},
	{withTypes("T: {type: object, properties: {sentAt: {type: string}, »sent-at: {type: string}}}"), "has the same name in code"},
	{withTypes("T: {type: object, properties: {»_1: {type: string}}}"), "NAME_INVALID"},
	{withTypes("T: {type: object, properties: {»+1: {type: string}}}"), "add x-name: NAME to its schema"},
	{withTypes("T: {type: object, properties: {id: {type: string}, »_id: {type: string}}}"), "by adding x-name: NAME"},
	{withTypes("T: {type: object, properties: {id: {type: string}, _id: {type: string, x-name: »id}}}"), "NAME_COLLISION"},
	{withTypes(`T: {type: object, properties: {»"a\tb": {type: string, x-name: a}}}`), "without control characters"},
	{withTypes(`T: {type: object, properties: {»"": {type: string, x-name: a}}}`), "1 to 100 bytes"},
	{withField("{type: string, x-name: »2fa}"), "start with a letter"},
	{withField("{type: string, x-name: »''}"), "start with a letter"},
	{withField("{type: string, x-name: »[a]}"), "x-name must be a single value"},
	{withField("{type: string, »xname: a}"), `did you mean "x-name"?`},
	{withField("{type: array, items: {type: string, »x-name: a}}"), "x-name belongs to a property"},
	{withTypes("T: {enum: [a], »x-name: b}"), "write x-names"},
	{withTypes("T: {enum: ['+1', »'-1']}"), `by adding x-names: {"VALUE": NAME}`},
	{withTypes("T: {enum: [a, »a], x-names: {a: b}}"), "DUPLICATE"},
	{withTypes("T: {enum: [a, b], x-names: {b: »a}}"), "NAME_COLLISION"},
	{withTypes("T: {enum: [a], x-names: {»other: a}}"), "write each entry as VALUE: NAME"},
	{withTypes("T: {enum: [a], x-names: »[b]}"), "x-names must be a mapping"},
	{withTypes("U: {oneOf: [" + refA + ", »" + refB + "]}\n  B: {type: object, required: [k], properties: {k: {const: b, x-name: c}}}" + variantA), "differ in their x-name"},
	{withTypes("T: »{type: string}"), "TYPE_NAMING"},
	{withTypes("T: {type: object, required: [»nme], properties: {name: {type: string}}}"), `did you mean "name"?`},
	{withTypes("T: {type: object, required: [a, »a], properties: {a: {type: string}}}"), "DUPLICATE"},
	{withTypes("T: {type: object, »additionalProperties: false}"), "always keeps unknown fields"},
	{withTypes("T: {type: object, x-retired: [»a], properties: {a: {type: string}}}"), "RETIRED"},
	{withTypes("T: {enum: »[]}"), "enum is empty"},
	{withTypes("T: {enum: [a, »1]}"), "must be a string, not a number; put it in quotes"},
	{withTypes("T: {enum: [a-b, »a_b]}"), "NAME_COLLISION"},
	{withTypes("T: {enum: [»'+']}"), `add x-names: {"+": NAME} beside enum`},
	{withTypes(`T: {enum: [»"a\nb"]}`), "without control characters"},
	{withTypes("T: {type: »integer, enum: [a]}"), "hold only strings"},
	{withField("{type: string, »pattern: a}"), `KEYWORD: "pattern" is not a keyword of contracts`},
	{withField("{type: string, description: one, »two}"), "quote a value that contains a comma"},
	{withField("{type: string, »nullable: true}"), "leave the property out of required"},
	{withField("{type: string, »required: true}"), "list the property in the object's required"},
	{withField("{type: string, »items: {type: string}}"), "items does not apply"},
	{withField("{type: number, »format: float}"), "format does not apply"},
	{withField("{type: »integer}"), "add format: int32 or format: int64"},
	{withField("{type: integer, format: »uint8}"), "use int32 or int64"},
	{withField("{type: string, format: »email}"), `no language would enforce format "email"`},
	{withField("{type: string, contentEncoding: »hex}"), "use base64"},
	{withField("{type: »strng}"), `did you mean "string"?`},
	{withField("{type: »[string, 'null']}"), "leave the property out of required"},
	{withField("{type: »array}"), "needs the type of its items"},
	{withField("»string"), "a schema must be a mapping"},
	{withField("»{}"), "the schema has no type"},
	{withField("»{type: object}"), "for a map, give additionalProperties a schema"},
	{withField("»{description: anything}"), "x-json: true for any JSON"},
	{withField("{type: »json}"), "write {x-json: true}"},
	{withField("{x-json: »false}"), "x-json can only be true"},
	{withField("{x-json: »yes}"), "x-json must be a boolean"},
	{withField("{x-json: true, »type: object}"), "type does not apply to this schema (free JSON)"},
	{withTypes("T: »{x-json: true}"), "TYPE_NAMING"},
	{withField("»{enum: [a]}"), "this enum needs a name"},
	{withField(`{$ref: »"#/types/Nothing"}`), `TYPE_UNKNOWN: there is no type "Nothing"`},
	{withField(`{$ref: »"other.yaml#/types/T"}`), "does not refer to a type of this file"},
	{withTypes("T:\n    type: object\n    properties:\n      f:\n        $ref:» #/types/T"), "in quotes if it starts with #"},
	{withTypes(`T: {type: object, properties: {»next: {$ref: "#/types/T"}}}`), "RECURSION"},
	{withTypes("U: {oneOf: [" + refA + `]}` + "\n  " + `A: {type: object, required: [k], properties: {k: {const: a}, »u: {$ref: "#/types/U"}}}`), "RECURSION"},

	{withField("{type: array, items: »{const: a}}"), "const is only for"},
	{withTypes("A: {type: object, required: [k], properties: {»k: {const: a}}}"), "no oneOf lists it"},
	{withTypes("U: {oneOf: [" + refA + "]}\n  A: {type: object, properties: {»k: {const: a}}}"), "is not required"},
	{withTypes("U: {oneOf: [" + refA + "]}\n  A: {type: object, required: [k], properties: {k: {const: »1}}}"), "const must be a string"},
	{withTypes("U: {oneOf: [" + refA + "]}\n  A: {type: object, required: [k, l], properties: {k: {const: a}, »l: {const: a}}}"), "already has the const"},
	{withTypes("U: {oneOf: [" + refA + "]}\n  A: {type: object, required: [k], properties: {k: {const: a}, »K: {type: string}}}"), "only in case"},
	{withTypes("U: {oneOf: [»{type: string}]}"), "must be a named object"},
	{withTypes("U: {oneOf: [»" + refA + "]}\n  A: {type: object}"), "not an object with a const property"},
	{withTypes("U: {oneOf: [" + refA + "]}\n  V: {oneOf: [»" + refA + "]}" + variantA), `already a variant of "U"`},
	{withTypes("U: {oneOf: [" + refA + ", »" + refB + "]}\n  B: {type: object, required: [t], properties: {t: {const: b}}}" + variantA), "use the same property"},
	{withTypes("U: {oneOf: [" + refA + ", »" + refB + "]}\n  B: {type: object, required: [k], properties: {k: {const: a}}}" + variantA), "both have the const"},
	{withTypes("U: {oneOf: [" + refA + "], x-open: »yes}" + variantA), "x-open must be a boolean"},
	{withTypes("U: {oneOf: [" + refA + "], x-retired: [»a]}" + variantA), "RETIRED"},

	{withRoute("stream://a/b/c"), "does not start with queue://"},
	{withRoute("queue://a/b"), "a queue route has 3 parts"},
	{withRoute("queue://a//c"), "empty_segment"},
	{withRoute("queue://a/b/*"), "has a wildcard"},
	{withRoute("queue://a/b/x-{c}"), "not a whole segment"},
	{withRoute("queue://a/b/{"), "not a whole segment"},
	{withRoute("queue://a/b/{}"), "NAME_INVALID"},
	{withRoute("queue://a/{b}/{b}"), "NAME_COLLISION"},
	{typed + `keys: {k: {value: T, route: »"kv://a/contract/applied"}}`, "keeps its list"},
	{typed + `keys: {k: {value: T, route: »"kv://b/contract/applied-by"}}`, "keeps its list"},
	{typed + `keys: {k: {value: T, route: »"kv://a/{area}/{name}"}}`, "keeps its list"},
	{typed + `keys: {k: {value: T, route: »"kv://a/b/c\u200b"}}`, "invisible character"},
	{typed + `calls: {c: »{request: T, route: "rpc://a"}}`, `a call needs the key "response"`},
	{typed + `keys: {k: {value: »{type: string}, route: "kv://a/b/c"}}`, "must be the name of a type"},
	{typed + `keys: {k: {value: T, route: "kv://a/b/c", »policy: {rate: x}}}`, `a keyspace has no key "policy"`},
	{typed + `keys: {k: {value: T, route: "kv://a/b/{c}", parameters: {»d: E}}}`, `has no parameter "d"`},
	{typed + `keys: {k: {value: T, route: "kv://a/b/{c}", parameters: {c: »T}}}`, `"T" is not an enum`},
	{typed + "  S: {enum: [a/b]}\n" + `keys: {k: {value: T, route: "kv://a/b/{c}", parameters: {c: »S}}}`, "cannot be a segment"},
	{typed + "  S: {enum: [__area__]}\n" + `streams: {k: {record: T, route: "stream://a/b/{c}", parameters: {c: »S}}}`, "reserved_segment"},
	{queued + `keys: {»q: {value: T, route: "kv://a/b/c"}}`, `the entry "q" has the same name as "q"`},
	{queued + `  other: {job: T, route: »"queue://a/b/asia"}`, `ROUTE_OVERLAP: the route of "other" overlaps that of "q" on line 7`},
	{queued + `streams: {s: {record: T, route: "stream://a/b/c"}}` + "\n" + `consumers: {c: {of: s, route: »"queue://a/b/c"}}`, "ROUTE_OVERLAP"},
	{queued + `consumers: {c: {of: »q, route: "queue://a/c/c"}}`, `ENTRY_KIND: "q" is a queue; name a stream`},
	{typed + `streams: {s: {record: T, route: "stream://a/b/c"}}` + "\n" + `consumers: {c: {of: s, route: »"queue://a/b/{c}"}}`, "cannot have parameters"},
	{typed + `streams: {s: {record: T, route: "stream://a/b/c"}}` + "\n" + `consumers: {c: {of: s, route: "queue://a/b/c", order: »fifo}}`, "use stream or none"},
	{typed + `streams: {s: {record: T, route: "stream://a/b/c"}}` + "\n" +
		`consumers: {fits: {of: s, route: "queue://a/b/` + strings.Repeat("c", 80) + `"},` +
		` long: {of: s, route: »"queue://a/b/` + strings.Repeat("c", 81) + `"}}`, "LIMIT: the route has 93 bytes"},

	{withPolicy("{»max_attempt: 5}"), `did you mean "max_attempts"?`},
	{withPolicy("{»paused: true}"), "fitz queue pause"},
	{withPolicy("{max_attempts: »-1}"), "a whole number from 0 to 4294967295"},
	{withPolicy("{max_attempts: »4294967296}"), "SETTING"},
	{withPolicy("{rate: »1000001}"), "a whole number from 0 to 1000000"},
	{withPolicy("{rate: »100/5m}"), "its period in rate_period"},
	{withPolicy("{keep_dead: »7}"), "a duration with a unit"},
	{withPolicy("{keep_dead: »-1h}"), "a duration with a unit"},
	{withPolicy("{rate: 1, rate_period: »25h}"), "up to 24h"},
	{withPolicy("{group_rate: 1, group_rate_period: »25h}"), "up to 24h"},
	{withPolicy("{group_rate: »100/5m}"), "its period in group_rate_period"},
	{withPolicy("»{group_rate_period: 1m}"), "needs a group_rate"},
	{withPolicy("{hold_on_dead: »1}"), "write true or false"},
	{withPolicy("{endings: »'queue://a/b/c'}"), "does not start with stream://"},
	{withPolicy("{endings: »'stream://a/b'}"), "ROUTE_INVALID"},
	{withPolicy("{endings: »'stream://a/b/*'}"), "name one stream"},
	{withPolicy("{endings: »'stream://a/b/{c}'}"), "name one stream"},
	{withPolicy("»{burst: 5}"), "need a rate"},
	{withPolicy("»{first_backoff: 2s, longest_backoff: 1s}"), "at least first_backoff"},
	{typed + `queues: {q: {job: T, route: "queue://a/b/{c}", policy: »{}}}`, "a policy needs exact routes"},
	{typed + `streams: {s: {record: T, route: "stream://a/b/{c}", retention: »{max_age: 1h}}}`, "a retention needs exact routes"},
	{typed + `streams: {s: {record: T, route: "stream://a/b/c", retention: {max_age: »1500ms}}}`, "in whole s"},
	{typed + `streams: {s: {record: T, route: "stream://a/b/c", retention: {max_bytes: »64M}}}`, "a size such as"},

	{withSchedule("cron: »CRON_TZ=Asia/Tokyo @every 1d, to: q, parameters: {r: eu}, job: {n: 1}"), "a time zone does not affect @every"},
	{withSchedule("cron: »0 9-17/12 * * *, to: q, parameters: {r: eu}, job: {n: 1}"), "larger than its range"},
	{withSchedule("cron: »61 * * * *, to: q, parameters: {r: eu}, job: {n: 1}"), "CRON"},
	{withSchedule("cron: '@daily', to: »nobody, job: {n: 1}"), "ENTRY_UNKNOWN"},
	{withSchedule("cron: '@daily', to: »q, job: {n: 1}"), `needs a value for "r"`},
	{withSchedule("cron: '@daily', to: q, parameters: {r: »asia}, job: {n: 1}"), "use eu or us"},
	{withSchedule("cron: '@daily', to: q, parameters: {r: »null}, job: {n: 1}"), "cannot be null"},
	{withJob("»{}"), "JOB: job.n: the required field is missing"},
	{withJob("{n: »'1'}"), "expected a number, not a string"},
	{withJob("{n: »1.0}"), "not a valid int32"},
	{withJob("{n: »-0}"), "write 0"},
	{withJob("{n: »010}"), "not a valid int32"},
	{withJob("{n: »2147483648}"), "not a valid int32"},
	{withJob("{n: 1, s: »1.10}"), "expected a string, not a number"},
	{withJob("{n: 1, »subject: x}"), `T has no field "subject"`},
	{withJob("»{n: 1, s: " + strings.Repeat("x", 61000) + "}"), "the broker's limit is 61000"},

	{queued + "services: {web: {»send: [q]}}", `did you mean "sends"?`},
	{queued + "services: {web: {sends: »q}}", "sends must be a list"},
	{queued + "services: {web: {sends: [»mail]}}", "ENTRY_UNKNOWN"},
	{queued + "services: {web: {reads: [»q]}}", "list it under awaits, consumes, manages or sends"},

	{head + "types: »{" + numbered(TypesMax+1, "T%1: {}", ", ") + "}", "there are 10001 types, and the limit is 10000"},
	{head + "keys: »{" + numbered(EntriesMax+1, "k%1: {}", ", ") + "}", "LIMIT"},
	{withTypes("T: {enum: »[" + numbered(MembersMax+1, "v%1", ", ") + "]}"), "1001 values"},
	{withTypes("T: {type: object, properties: »{" + numbered(MembersMax+1, "f%1: {}", ", ") + "}}"), "1001 fields"},
	{withTypes("»" + numbered(DepthMax, `T%1: {type: object, properties: {a: {$ref: "#/types/T%2"}}}`, "\n  ") + "\n  T32: {type: object}"),
		"deeper than 32 levels"},
	{withTypes("»" + numbered(13, `T%1: {type: object, properties: {a: {$ref: "#/types/T%2"}, b: {$ref: "#/types/T%2"}}}`, "\n  ") + "\n  T13: {type: object}"),
		"more than 10000 fields"},
	{typed + "  N: {enum: [" + numbered(32, "v%1", ", ") + "]}\n" + `queues: {q: {job: T, route: "queue://a/{b}/{c}", parameters: {b: N, c: N}, policy: »{}}}`,
		"more than 1000 routes"},
}

func TestEachErrorHasItsPositionCauseAndFix(t *testing.T) {
	for _, test := range invalid {
		before, after, _ := strings.Cut(test.file, "»")
		line := before[strings.LastIndexByte(before, '\n')+1:]
		at := fmt.Sprintf("f.yaml:%d:%d: ", strings.Count(before, "\n")+1, utf8.RuneCountInString(line)+1)
		c, found := Parse("f.yaml", []byte(before+after))
		if got := found.String(); c != nil || len(found) != 1 || !strings.HasPrefix(got, at) || !strings.Contains(got, test.message) || found[0].Mend == "" {
			t.Errorf("%.400s\ngot  %.600s\nwant %s… %s", test.file, got, at, test.message)
		}
	}
}

func TestAllErrorsAreReportedInOrder(t *testing.T) {
	_, found := Parse("f.yaml", []byte(head+`services: {web: {sends: [nothing]}}
queues: {q: {route: nowhere, job: Missing, policy: {rate: fast}}}
types: {T: {type: object, minProperties: 1}}`))
	var rules []string
	for _, f := range found {
		rules = append(rules, f.Rule)
	}
	if got, want := strings.Join(rules, " "), "ENTRY_UNKNOWN ROUTE_INVALID TYPE_UNKNOWN SETTING KEYWORD"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAliasesThatMultiplyAreRejected(t *testing.T) {
	_, found := Parse("f.yaml", []byte(head+"x-0: &a0 [lol]\n"+numbered(25, "x-%2: &a%2 [*a%1, *a%1, *a%1, *a%1, *a%1, *a%1, *a%1, *a%1]", "\n")))
	if len(found) != 1 || !strings.Contains(found.String(), "with its aliases expanded, the file is larger than 8 MiB") {
		t.Errorf("got %s", found)
	}
}

func TestErrorsOfOneJobAreLimited(t *testing.T) {
	_, found := Parse("f.yaml", []byte(withJob("{n: 1, "+numbered(500, "f%1: 1", ", ")+"}")))
	if len(found) != jobErrorsMax+1 || !strings.Contains(found[0].Problem, "more than 100 errors") {
		t.Errorf("got %d findings: %.200s", len(found), found)
	}
}
