package main

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fitz"
	"github.com/fitzwire/fitz/generated/go/wire"
)

func TestRecords(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.steps(
		step{line: "stream last stream://r/a/k", code: exitFailure, message: "no record"},
		step{line: "stream info stream://r/a/k", code: exitFailure, message: "no record"},
		step{line: "stream read stream://r/a/k"},
		step{line: "stream append stream://r/a/k --lines --type x,y --expect 0", input: "a\r\n\nb"},
		step{line: "stream append stream://r/a/k c --expect 0", code: exitFailure, message: "the next offset is 3"},
		step{line: "stream append stream://r/a/k --lines --expect 4", input: "c\n", code: exitFailure, message: "(0 lines stored)"},
		step{line: "stream append stream://r/a/other - --type z", input: everyByte},
		step{line: "stream append stream://r/a/k c --json", out: `{"count":1,"offset":3,"route":"stream://r/a/k"}` + "\n"},
		step{line: "stream append stream://r/a/k --type " + strings.Repeat("t", bounds.StreamDiscriminatorBytesMax+1), code: exitUsage, message: "--type"},
		step{line: "stream last stream://r/a/other --raw", out: everyByte},
		step{line: "stream read stream://r/a/k --from 1 --limit 2 --follow", out: "\nb\n"},
		step{line: "stream read stream://** --type x,y --type z", out: "a\n\nb\n" + everyByte + "\n"},
		step{line: "stream drop stream://r/** @ --before 2", out: "would remove 2 records of stream://r/** in tenant 1; add --yes to confirm\n"},
		step{line: "stream drop stream://r/** @ --before 2000-01-01T00:00:00+01:00 --yes", out: "removed 0 records of stream://r/** in tenant 1\n"},
		step{line: "stream drop stream://r/** @ --before yesterday --yes", code: exitUsage, message: "neither an offset nor a time"},
		step{line: "stream drop stream://r/a/k @ --before 1 --yes", out: "removed 1 record of stream://r/a/k in tenant 1\n"},
		step{line: "stream info stream://r/a/k --json", out: `{"area_next":5,"first":1,"next":4,"realm_next":5,"route":"stream://r/a/k"}` + "\n"},
	)
	if got := strings.Fields(s.ok("stream ls @", "")); len(got) != 17 || strings.Join(got[5:10], " ") != "stream://r/a/k 1 4 8 B" {
		t.Errorf("%q", got)
	}
	var record struct{ Offset, Position uint64 }
	if err := json.Unmarshal([]byte(s.ok("stream read stream://r/** --type z --json", "")), &record); err != nil || record.Offset != 0 {
		t.Fatal(record, err)
	}
	s.steps(step{line: fmt.Sprint("stream read stream://r/** --from ", record.Position), out: "c\n"})
}

func TestCommitsOfLines(t *testing.T) {
	t.Parallel()
	const lines = 3000
	s := newSite(t, "--limit", "stream_batch_events_max=100")
	if commits := strings.Count(s.ok("stream append stream://r/a/k --lines --json", numbers(1, lines)), "\n"); commits == lines {
		t.Errorf("%d commits", commits)
	}
	s.steps(step{line: "stream read stream://r/a/k", out: numbers(1, lines)})
}

// Whatever became of a commit whose connection was lost, and whoever else writes, a line is there once or the command fails.
func TestLinesAfterALostCommit(t *testing.T) {
	for name, c := range map[string]struct {
		delivered, rival bool
		flags            string
		code             int
		want             string
	}{
		"stored":                       {delivered: true, want: "1\n2\n3\n"},
		"not stored":                   {want: "1\n2\n3\n"},
		"stored, and a rival":          {delivered: true, rival: true, want: "1\n2\nrival\n3\n"},
		"a rival in its place":         {rival: true, want: "1\nrival\n2\n3\n"},
		"stored where it is expected":  {delivered: true, flags: " --expect 0", want: "1\n2\n3\n"},
		"a rival where it is expected": {rival: true, flags: " --expect 0", code: exitLost, want: "1\nrival\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			writer := s.start("stream append stream://r/a/k --lines --json" + c.flags)
			writer.write("1\n")
			writer.line(`{"count":1,"offset":0`)
			s.proxy.set(trap{typ: wire.TypeStreamAppendBatch, delivered: c.delivered, then: func() {
				if c.rival {
					s.steps(step{line: "stream append stream://r/a/k rival"})
				}
			}})
			writer.write("2\n")
			writer.messages.line("fitz: line 2: trying again")
			writer.write("3\n")
			writer.end(c.code)
			s.steps(step{line: "stream read stream://r/a/k", out: c.want})
		})
	}
}

func TestLinesWithoutThePermissionToRead(t *testing.T) {
	t.Parallel()
	b, token := startTokenBroker(t, "stream://**#write")
	s := siteOf(t, b)
	s.environ = []string{fitz.EnvToken + "=" + token}
	writer := s.start("stream append stream://r/a/k --lines --json")
	writer.write("1\n")
	writer.line(`{"count":1,"offset":0`)
	s.proxy.set(trap{typ: wire.TypeStreamAppendBatch, delivered: true})
	writer.write("2\n")
	writer.line(`{"count":1,"offset":1`)
	writer.end(exitOK)
	s.steps(step{line: "stream append stream://r/a/k  --expect 2"})
}

func TestLinesOfAStreamThatHasGoneBack(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	writer := s.start("stream append stream://r/a/k --lines --json")
	writer.write("1\n")
	writer.line(`{"count":1,"offset":0`)
	s.proxy.retarget(startBroker(t).Addresses()["tcp"])
	before := s.proxy.connections()
	s.proxy.cut()
	// A line that is sent before the command notices the cut has an unknown outcome, and so another exit code.
	poll(t, "its next connection", func() bool { return s.proxy.connections() > before })
	writer.write("2\n")
	writer.messages.line("fitz: the stream has lost records")
	writer.end(exitFailure)
}

// A second interrupt ends a command whose output is not read.
func TestInterruptedWhileNobodyReads(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok("stream append stream://r/a/k --lines", strings.Repeat(strings.Repeat("x", 60_000)+"\n", 20))
	reader := s.start("stream read stream://r/a/k")
	reader.line("x")
	ended := make(chan error, 1)
	reader.ended = true // the cleanup must not wait too
	defer func() { _ = reader.cmd.Process.Kill() }()
	go func() { ended <- reader.cmd.Wait() }()
	poll(t, "its end", func() bool {
		_ = sendSignal(reader.cmd.Process, os.Interrupt) // it may have ended
		return len(ended) > 0
	})
}
