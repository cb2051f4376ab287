package main

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestStepsPrintProgressUntilOneFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		s := &session{ctx: t.Context(), out: &out}
		err := s.runSteps([]step{
			{"build", func() error { <-time.After(45 * time.Second); return nil }},
			{"pack", func() error { return errors.New("disk full") }},
			{"verify", func() error { return nil }},
		})
		const want = `[1/3] build
[1/3] build: running for 20 s
[1/3] build: running for 40 s
[1/3] build: done in 45 s
[2/3] pack
`
		if err == nil || err.Error() != "pack: disk full" || out.String() != want {
			t.Errorf("%v\n%s", err, &out)
		}
	})
}
