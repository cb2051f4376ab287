package main

import (
	"strings"
	"testing"
)

func TestFinishedJobIsInspectedAndRunAgain(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("configure --keep-history"), "")
	s.ok(onQueue("send order --unique o17"), "")
	s.ok(onQueue("signal 1 approval grace"), "")
	s.steps(step{line: onQueue("rerun 1"), code: exitFailure, message: "queue.message_not_finished"})
	s.ok(onQueue("receive"), "")
	// The order matters: the rerun takes over the unique key.
	for _, c := range []struct{ line, want string }{
		{"info", "--keep-history"},
		{"steps 1", "grace"},
		{"steps 1 approval --raw", "grace"},
		{"steps 1 --json", `"created_at"`},
		{"get 1", "approval: done"},
		{"get 1 --json", `"history_kept":true`},
		{"get --unique o17 --finished", "completed"},
		{"get 1 --body", "order"},
		{"rerun 1 --key ticket --json", `"id":"2"`},
		{"get --unique o17 --finished", "ready"},
	} {
		if out := s.ok(onQueue(c.line), ""); !strings.Contains(out, c.want) {
			t.Errorf("%s: %q lacks %q", c.line, out, c.want)
		}
	}
	s.steps(step{line: onQueue("rerun 1"), out: "2\n", message: "duplicate: job 2"})
}

func TestJobWithoutAHistoryNamesTheSetting(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send order --unique o17 --keep-finished 1h"), "")
	s.ok(onQueue("receive"), "")
	for _, line := range []string{"steps 1", "steps 9", "rerun 1", "rerun 9", "get 1 --body", "get --unique o17 --finished"} {
		s.steps(step{line: onQueue(line), code: exitFailure, message: "--keep-history"})
	}
	s.steps(step{line: onQueue("get 1 --finished"), code: exitUsage, message: "--finished needs --unique"})
}
