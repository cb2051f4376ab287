package contract

import (
	"strings"
	"testing"
)

func TestPolicyThatKeepsFinishedJobsForZeroGetsAWarning(t *testing.T) {
	const queue, zero = `queues: {q: {route: "queue://a/b/c", job: T, `, "policy: {keep_finished: 0s}}}\n"
	const consumer = `streams: {s: {record: T, route: "stream://a/b/c"}}
consumers: {q: {of: s, route: "queue://a/b/c", result: T, `
	const awaited = "services: {web: {awaits: [q]}}\n"
	for source, want := range map[string]string{
		queue + zero:                            "a policy's default; remove it",
		queue + "result: T, " + zero + awaited:  "still kept for a day; to store no result, send the job",
		queue + "policy: {keep_finished: 1h}}}": "",
		queue + "policy: {keep_dead: 0s}}}":     "",
		consumer + zero + awaited:               "still kept for a day; remove it",
		consumer + "order: none}}\n" + awaited:  "",
	} {
		c, found := Parse("f.yaml", []byte(typed+source))
		if found != nil {
			t.Fatal(found)
		}
		if got := c.Warnings().String(); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", source, got, want)
		}
	}
}
