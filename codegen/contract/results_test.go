package contract

import (
	"strings"
	"testing"
)

func TestAwaitedConsumerMustSayHowLongResultsStay(t *testing.T) {
	for keys, valid := range map[string]bool{
		"result: T":                              false,
		"result: T, policy: {rate: 1}":           false,
		"result: T, policy: {keep_finished: 1h}": true,
		"result: T, policy: {keep_finished: 0s}": true,
		"order: none":                            true,
	} {
		_, found := Parse("f.yaml", []byte(typed+`streams: {s: {record: T, route: "stream://a/b/c"}}
services: {web: {awaits: [c]}}
consumers: {c: {of: s, route: "queue://a/b/c", `+keys+"}}"))
		if (found == nil) != valid || found.Has("RESULT_NOT_KEPT") == valid {
			t.Errorf("%s: %s", keys, found)
		}
	}
}

func TestPolicyThatKeepsFinishedJobsForZeroGetsAWarning(t *testing.T) {
	const queue, zero = `queues: {q: {route: "queue://a/b/c", job: T, `, "policy: {keep_finished: 0s}}}\n"
	const consumer = `streams: {s: {record: T, route: "stream://a/b/c"}}
consumers: {q: {of: s, route: "queue://a/b/c", result: T, `
	const awaited = "services: {web: {awaits: [q]}}\n"
	const schedule = `schedules: {s: {route: "schedule://a/b/c/d", cron: "@daily", to: q, job: {n: 1}}}`
	for source, want := range map[string]string{
		queue + zero:                                      "a policy's default; remove it",
		queue + "result: T, " + zero + awaited:            "a policy's default, and a handle's send still keeps",
		queue + "result: T, " + zero + awaited + schedule: "except for the jobs of schedules",
		queue + "policy: {keep_finished: 1h}}}":           "",
		queue + "policy: {keep_dead: 0s}}}":               "",
		consumer + zero:                                   "a policy's default; remove it",
		consumer + zero + awaited:                         "",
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
