package main

import (
	"context"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

// withDivergedJob returns a site whose job 1 has waited for "approval", and has then met code without that wait.
func withDivergedJob(t *testing.T) *site {
	t.Helper()
	s := newSite(t)
	s.ok(onQueue("send order"), "")
	s.suspendNext("approval")
	s.ok(onQueue("signal 1 approval yes"), "")
	client, err := fitz.Connect(t.Context(), s.proxy.url())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = client.Close() }()
	ended := make(chan error, 1)
	consumer, err := client.Queue().Consume(t.Context(), "queue://r/a/k", func(ctx context.Context, m *fitz.QueueMessage) error {
		err := m.Flow(ctx, func(context.Context, *fitz.Flow) error { return nil })
		ended <- err
		return err
	}, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err == nil {
		t.Fatal("the changed flow has completed")
	}
	if err := consumer.Drain(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.ok(onQueue("reschedule 1 --delay 1h"), "") // so that it stays delayed on a slow machine
	return s
}

func TestDivergedJobIsShownWithItsRemedy(t *testing.T) {
	t.Parallel()
	s := withDivergedJob(t)
	const why = `the flow has diverged: an earlier run called step "approval", and this run ended without calling it. Roll back`
	s.prints(onQueue("get 1"), "code that repeats its flow's earlier calls", why, "--forget-journal")
	s.prints(onQueue("info"), "job 1: "+why)
	s.prints(onQueue("info --json"), `"diverged":1,`)
	s.prints(onQueue("search @"), "  diverged  ")
	s.prints("queue ls @", "1 diverged")
	s.prints("status @", "\ndiverged  1 ", `tenant 1: job 1 in "queue://r/a/k": `+why)
	if _, out, _ := s.run("overview @", ""); !strings.Contains(out, `job 1 in "queue://r/a/k" of tenant 1 cannot continue; `+why) {
		t.Errorf("overview: %s", out)
	}
}

func TestForgetJournalWarnsAndNeedsConfirmationForAQueue(t *testing.T) {
	t.Parallel()
	const journals = "the journal of every flow that is not running in queue://r/a/k in tenant 1, so that " + mayRepeat
	for _, c := range []step{
		{line: onQueue("run-now 1 --forget-journal"), message: "job 1 in tenant 1 has no journal now; " + mayRepeat},
		{
			line: onQueue("run-now --all --forget-journal --yes"),
			out:  "deleted " + journals + "\nended the backoff of 0 jobs in queue://r/a/k\n",
		},
	} {
		s := withDivergedJob(t)
		s.steps(
			step{line: onQueue("run-now 1 --yes"), code: exitUsage, message: "--yes is only for --all with --forget-journal"},
			step{
				line: onQueue("run-now --all --forget-journal"), message: "queue://r/a/k has 1 diverged job",
				out: "would delete " + journals + "; add --yes to confirm\n",
			},
		)
		s.prints(onQueue("info --json"), `"diverged":1,`)
		s.steps(c)
		if out := s.ok(onQueue("info --json"), ""); strings.Contains(out, "diverge") {
			t.Errorf("after %s: %s", c.line, out)
		}
	}
}
