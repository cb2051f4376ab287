package main

import (
	"fmt"
	"testing"
)

func TestWhereReadingStarts(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.steps(
		step{line: "stream append stream://r/a/k old"},
		step{line: "stream read stream://r/a/k --since 1h", out: "old\n"},
		step{line: "stream read stream://r/** --since 2000-01-01T00:00:00+01:00", out: "old\n"},
		step{line: "stream read stream://r/a/k --since 2999-01-01T00:00:00Z"},
		step{line: "stream read stream://r/a/k --since yesterday", code: exitUsage, message: "neither a time"},
		step{line: "stream read stream://r/a/k --since 1h --from 0", code: exitUsage, message: "can't be used together"},
		step{line: "stream read stream://r/a/k --from last", code: exitUsage, message: "--from"},
		step{line: "stream read stream://r/a/k --from 010", code: exitUsage, message: "leading zero"},
	)
	follower := s.start("stream read stream://r/a/* --from end --follow --limit 1")
	follower.messages.line("fitz: reading stream://r/a/* from position 1")
	s.ok("stream append stream://r/a/k new", "")
	follower.next("new")
	follower.end(exitOK)
}

func TestRemovedRecordsAreReported(t *testing.T) {
	t.Parallel()
	newSite(t).steps(
		step{line: "stream append stream://r/a/k --lines", input: numbers(0, 2)},
		step{line: "stream drop stream://r/a/k @ --before 2 --yes", out: "removed 2 records of stream://r/a/k in tenant 1\n"},
		step{line: "stream read stream://r/a/k", out: "2\n", message: "skipped 2 records of stream://r/a/k"},
		step{line: "stream read stream://r/a/k --from 1", code: exitFailure, message: "--skip-removed continues"},
		step{line: "stream read stream://r/a/* --from 1 --follow", code: exitFailure, message: "stream.records_removed"},
		step{line: "stream read stream://r/a/k --from 4", code: exitFailure, message: "stream.log_replaced"},
		step{line: "stream read stream://r/a/k --skip-removed --fail-on-removed", code: exitUsage, message: "can't be used together"},
		step{line: "stream read stream://r/a/* --from 1 --skip-removed --follow --limit 1", out: "2\n", message: "skipped 1 record of"},
		step{line: "stream read stream://r/a/k --fail-on-removed", code: exitFailure, message: "stream.records_removed"},
		step{line: "stream read stream://r/a/k --fail-on-removed --from 2", out: "2\n"},

		step{line: "stream delete stream://r/a/k", out: "would remove 1 record of stream://r/a/k in tenant 1; add --yes to confirm\n"},
		step{line: "stream last stream://r/a/k", out: "2\n"},
		step{line: "stream delete stream://r/a/k --yes", out: "deleted stream://r/a/k in tenant 1\n"},
		step{line: "stream append stream://r/a/k 3 --expect 3"},
		step{line: "stream read stream://r/a/k --from 2 --skip-removed", out: "3\n", message: "skipped 1 record of"},
	)
}

func TestPositionOfOtherDataIsRejected(t *testing.T) {
	t.Parallel()
	s, other := newSite(t), newSite(t)
	other.ok("stream append stream://r/a/k --lines", numbers(1, 5))
	s.ok("stream append stream://r/a/k a", "")
	var record struct {
		Cursor   string
		Position uint64
		DataID   uint64 `json:"data_id"`
	}
	s.object("stream read stream://r/a/k", &record)
	s.ok("stream append stream://r/a/k b", "")
	const read = "stream read stream://r/a/k "
	for _, start := range []string{"--cursor " + record.Cursor, fmt.Sprintf("--from %d --data-id %d", record.Position, record.DataID)} {
		s.steps(step{line: read + start, out: "b\n"})
		other.steps(step{line: read + start, code: exitFailure, message: "stream.log_replaced"})
	}
	s.steps(
		step{line: read + "--cursor=", out: "a\nb\n"},
		step{line: read + "--cursor soon", code: exitUsage, message: "cursor"},
		step{line: read + "--from 1 --cursor " + record.Cursor, code: exitUsage, message: "can't be used together"},
		step{line: "stream read stream://r/** --cursor " + record.Cursor, code: exitUsage, message: "selector"},
	)

	follower := s.start("stream read stream://r/a/k --follow")
	follower.next("a", "b")
	s.proxy.retarget(other.proxy.target)
	s.proxy.cut()
	follower.messages.line("fitz: position 2 is not valid")
	follower.end(exitFailure)
}
