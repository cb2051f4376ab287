package contracts

import (
	"strings"
	"testing"
)

// addScriptContracts adds the contracts that only Python and TypeScript need. Their backends lay out
// lines themselves, and take from a prelude only what a contract uses.
func addScriptContracts(t *testing.T, w *workspace) {
	if w.released { // it has its own
		return
	}
	w.generate(t, "edges", "testdata/edges.yaml")
	w.generate(t, "flow", "testdata/flow.yaml")
	lone := &draft{name: "lone"}
	lone.add("", "contract: lone\nformat: 1\ntypes:\n  Lone: {type: string, enum: [a]}")
	for _, d := range []*draft{longNames(), lone} {
		w.generate(t, d.name, d.accepted(t))
	}
}

// longNames has names whose lengths lead to each way of breaking a line.
func longNames() *draft {
	d, lengths := newDraft("long"), []int{12, 24, 36, 48, 90}
	for _, n := range lengths {
		x := strings.Repeat("x", n)
		d.add("", "  E%s: {type: string, enum: [a%[1]s, b%[1]s]}", x)
		d.add("", "  V%s: {type: object, required: [k_%[1]s], properties: {k_%[1]s: {const: v%[1]s}}}", x)
		d.add("", "  W%s: {type: object, required: [k_%[1]s], properties: {k_%[1]s: {const: é1}}}", x)
		d.add("", `  U%s: {oneOf: [{$ref: "#/types/V%[1]s"}, {$ref: "#/types/W%[1]s"}], x-open: true}`, x)
		d.add("", `  O%s: {type: object, properties: {f_%[1]s: {type: array, items: {$ref: "#/types/O%[1]s"}}}}`, x)
	}
	d.add("", "queues:")
	for _, n := range lengths {
		d.add("", `  q%s: {route: "queue://a/q%d/{p%[1]s}", parameters: {p%[1]s: E%[1]s}, job: O%[1]s, result: E%[1]s}`,
			strings.Repeat("x", n), n)
	}
	return d
}
