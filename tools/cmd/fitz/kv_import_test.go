package main

import "testing"

func TestImportNamesUnknownMembersAndAppliesATTL(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const line = "kv import kv://r/a/k"
	const unknown = `{"key":"c","value":""}` + "\n" + `{"key":"c","value":"","lifespan":9}`
	s.steps(
		step{line: line, input: `{"key":"a","value":"","ttl":3600}`},
		step{line: line, input: `{"key":"b","value":"","ttl":-2}`, message: "left out 1 key whose expiry time has passed"},
		step{line: line, input: unknown, code: exitUsage, message: `line 2: the member "lifespan" is unknown`},
		step{line: "kv get kv://r/a/k c", code: exitFailure, message: "kv."},
		step{line: line + " --skip-unknown", input: unknown, message: `line 2: the member "lifespan" is unknown, and is ignored`},
	)
	if s.expiry("kv://r/a/k a").IsZero() {
		t.Error("the key with a TTL is permanent")
	}
}
