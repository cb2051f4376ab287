package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

func TestLargeSignalIsShortInTablesAndWholeOnRequest(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	value := strings.Repeat("€", 10_000)
	s.ok(onQueue("send order"), "")
	s.ok(onQueue("signal 1 review -"), value)
	s.prints(onQueue("steps 1"), "€... (30000 bytes; --json prints all)")
	s.prints(onQueue("steps 1 --json"), value)
	if got := s.ok(onQueue("steps 1 review --raw"), ""); got != value {
		t.Errorf("the value has %d bytes", len(got))
	}
}

func TestRawOutputFailsForAResultThatIsGone(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	worker := s.start(onQueue("work --result -- cat"))
	body := strings.Repeat("x", bounds.QueueResultBytesMax)
	last := bounds.QueueEndingsBytesMax/len(body) + 1
	s.ok(onQueue("send --lines"), strings.Repeat(body+"\n", last))
	for range last {
		worker.next(body)
	}
	s.ok(onQueue(fmt.Sprint("wait ", last, " --raw")), "")
	s.prints(onQueue("wait 1"), "result dropped")
	s.steps(
		step{line: onQueue("wait 1 --raw"), code: exitFailure, message: "is gone"},
		step{line: onQueue("get 1 --raw"), code: exitFailure, message: "is gone"},
	)
}

func TestWorkStoresOutputUpToResultMax(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.steps(
		step{line: onQueue("work --result-max 1MiB -- cat"), code: exitUsage, message: "needs --result"},
		step{line: onQueue("work --result --result-max 17MiB -- cat"), code: exitUsage, message: "queue_value_bytes_max"},
	)
	s.ok(onQueue("configure --keep-finished 1h"), "")
	worker := s.start(onQueue("work --result --result-max 20KiB -- cat"))
	fits := strings.Repeat("x", 20<<10)
	for _, body := range []string{fits, fits + "x"} {
		s.ok(onQueue("send -"), body)
		worker.next(body)
	}
	if got := s.ok(onQueue("wait 1 --raw"), ""); got != fits {
		t.Errorf("the result has %d bytes", len(got))
	}
	s.prints(onQueue("get 1"), "x... (20480 bytes; --raw prints all)")
	s.prints(onQueue("wait 2 --raw"), "[fitz: cut from 20481 bytes to fit --result-max]")
	worker.signal(os.Interrupt)
	worker.end(exitOK)
}

func TestCorruptValueHidesNeitherItsJobNorTheOtherSteps(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	s := newSiteOnDisk(t, dir)
	s.ok(onQueue("send order"), "")
	s.ok(onQueue("signal 1 before small"), "")
	s.ok(onQueue("signal 1 draft -"), doomed)
	s.ok(onQueue("signal 1 later small"), "")
	corruptBodies(t, dir)
	s.prints(onQueue("get 1"), "ready")
	s.steps(step{
		line: onQueue("steps 1"), code: exitFailure, message: `from step "draft" on`,
		out: "NAME    STATE  DETAILS  VALUE\nbefore  done   -        small\ndraft   done   -        -\nlater   done   -        -\n",
	})
}
