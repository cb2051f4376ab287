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

func TestResultThatIsGoneIsAFailure(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	worker := s.start(onQueue("work --result -- cat"))
	body := strings.Repeat("x", bounds.QueueResultBytesMax)
	last := bounds.QueueEndingsBytesMax/len(body) + 2
	s.ok(onQueue("send -"), body)
	s.ok(onQueue("send --lines --keep-finished 0"), strings.Repeat(body+"\n", last-1))
	for range last {
		worker.next(body)
	}
	s.ok(onQueue(fmt.Sprint("wait ", last, " --raw")), "")
	s.steps(step{line: onQueue("get 1 --raw"), out: body})
	for _, line := range []string{"wait 2", "wait 2 --raw", "get 2", "get 2 --raw"} {
		s.steps(step{line: onQueue(line), code: exitFailure, message: "the result is gone"})
	}
	if code, out, _ := s.run(onQueue("wait 2 --json"), ""); code != exitFailure || !strings.Contains(out, `"code":"queue.result_dropped"`) {
		t.Errorf("exit code %d: %s", code, out)
	}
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
	worker.messages.line("fitz: queue://r/a/k: message 2 is rejected")
	s.record("wait", "2", exitDead, "dead")
	s.prints(onQueue("get 2"), "its output of 20481 bytes exceeds the 20480 of a result (--result-max)")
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
