package main

import (
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/fitz"
)

func TestStandardErrorOfAFailedCommandIsItsTrace(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	client, err := fitz.Connect(t.Context(), s.proxy.url())
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for i, test := range []struct{ flags, lines, start, end string }{
		{"", "2", "1\n2\nend", "1\n2\nend"},
		{"--reject-on 3 ", "2500", "1\n2\n", "2500\nend"},
		{"--undecodable-on 3 ", "9000", "1\n2\n", "9000\nend"},
		{"--no-traces ", "2", "", ""},
	} {
		s.ok("queue send queue://r/a/k "+test.lines+" --max-attempts 1", "")
		worker := s.start("queue work queue://r/a/k " + test.flags + "-- sh -c seq~$(cat)~>&2;echo~end~>&2;exit~3")
		worker.messages.line("end")
		dead := s.deadLetters(i + 1)[i]
		worker.signal(os.Interrupt)
		worker.end(exitOK)
		id, _ := strconv.ParseUint(dead.ID, 10, 64)
		failures, err := client.Queue().Failures(t.Context(), "queue://r/a/k", id, nil)
		if err != nil || len(failures) != 1 {
			t.Fatal(failures, err)
		}
		trace, isLong := failures[0].Trace, len(test.lines) > 1
		if !strings.HasPrefix(trace, test.start) || !strings.HasSuffix(trace, test.end) || (trace == "") != (test.end == "") ||
			strings.Contains(trace, "\n...\n") != isLong || !strings.HasSuffix(dead.LastError, test.lines+"\nend") {
			t.Errorf("%q: %+v", test.flags, failures[0])
		}
	}
}
