package main

import (
	"slices"
	"testing"
)

//
func TestCommandCannotSendADuplicateOfItsOwnJob(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("send first --unique tick"), "")
	running := s.hold()
	within := func(route, id string) *site {
		inner := *s
		inner.environ = slices.Concat(s.environ, []string{"FITZ_ROUTE=" + route, "FITZ_UNIQUE=tick", "FITZ_MESSAGE_ID=" + id})
		return &inner
	}
	const commit, advice = "kv put kv://r/a/k done yes\nqueue send queue://r/a/k next --unique tick", "add --replace"
	for _, route := range []string{"queue://r/a/k", leased} {
		within(route, "1").steps(
			step{line: onQueue("send next --unique tick"), code: exitFailure, message: advice},
			step{line: onQueue("send next --unique tick --key k"), code: exitFailure, message: advice},
			step{line: onQueue("send --lines --unique tick"), input: "a\nb\n", code: exitFailure, message: advice},
			step{line: "commit", input: commit, code: exitFailure, message: advice},
			step{line: "kv ls kv://r/a/k --json"},
		)
	}
	within("queue://r/a/k", "7").steps(step{line: onQueue("send next --unique tick"), message: "duplicate"})
	within("queue://r/a/other", "1").steps(step{line: "commit", input: commit, message: "duplicate"})
	within("queue://r/a/k", "1").steps(
		step{line: "commit", input: commit + " --replace"},
		step{line: onQueue("send last --unique tick --replace")},
	)
	if err := running.Complete(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.steps(step{line: onQueue("receive --count 0"), out: "last\n"})
}
