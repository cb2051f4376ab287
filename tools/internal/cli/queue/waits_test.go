package queue

import (
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func TestWaitTextNamesTheJobAndTheTime(t *testing.T) {
	t.Parallel()
	now, id := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), uint64(7)
	for want, wait := range map[string]fitz.QueueJobWait{
		"an earlier job of its group (job 7)":                            {Cause: "group", HeldBy: &id},
		"its group's rate limit, until 2030-01-01T02:00:00Z (in 2h0m0s)": {Cause: "group_rate", NotBefore: now.Add(2 * time.Hour)},
		"new_cause (job 7), until 2030-01-01T00:00:00Z":                  {Cause: "new_cause", HeldBy: &id, NotBefore: now},
	} {
		if got := waitText(wait, now); got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}
