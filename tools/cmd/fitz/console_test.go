package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

// shows expects output that matches a pattern, in which a space stands for any number of them.
func (s *site) shows(line, pattern string) []string {
	s.t.Helper()
	out := s.ok(line, "")
	match := regexp.MustCompile("(?m)" + strings.ReplaceAll(pattern, " ", " +")).FindStringSubmatch(out)
	if match == nil {
		s.t.Fatalf("%s printed\n%s\nwant %s", line, out, pattern)
	}
	return match
}

func TestCommandsShowWhatThePageShows(t *testing.T) {
	t.Parallel()
	s := populated(t, "--limit", "queue_attempts_max=1")
	s.bury("queue://r/a/dead", "b\n")
	s.ok("kv put kv://r/a/k user/1 value --ttl 1h", "")
	s.ok("kv put kv://r/a/k other value", "")

	id := s.shows("sessions @", `^(\w{16}) 1 o \S+/go \S+ - 127\.0\.0\.1:\d+ connected .* 1 lease$`)[1]
	s.shows("sessions @ "+id, `^lease lease://r/a/k o$`)
	s.steps(
		step{line: "sessions @ 0000000000000000", code: exitFailure, message: "session.unknown"},
		step{line: "sessions @ 7", code: exitUsage, message: "16 hexadecimal digits"},
		step{line: "queue ls @ --rates=-1s", code: exitUsage, message: "negative"},
	)
	s.shows("overview @", `^health warning\nwarning 1 job is in the dead letters of tenant 1$`)
	s.shows("rpc ls @", `^rpc://demo/\S+ 1 \d+ 0 0 `)
	s.shows("kv routes @", `^kv://r/a/k 2 21 B$`)
	s.shows("kv keys kv://r/a/k @ --prefix user/", `EXPIRES\nuser/1 \d+ 5 B 20\S+Z\n\z`)
	s.shows("queue ls @ --rates 1ms", `CONSUMERS IN/S OUT/S\nqueue://r/a/dead 0 0 0 1 .* 0 0\.0 0\.0$`)
}

func TestQueueWhoseAttemptsAllFailNeedsAttention(t *testing.T) {
	t.Parallel()
	s := newSite(t, "--limit", "queue_backoff_first_ms=1", "--limit", "queue_backoff_max_ms=1")
	s.ok("queue send queue://r/a/k job", "")
	worker := s.start("queue work queue://r/a/k -- false")
	worker.messages.line("fitz: queue://r/a/k: message 1 failed at attempt 6")
	s.shows("overview @", `^health warning\nwarning the last \d+ attempts in "queue://r/a/k" of tenant 1 have all failed$`)
	s.shows("queue ls @ --json", `"failing":true`)
	s.ok("queue purge queue://r/a/k @ --yes", "")
	s.shows("overview @", `^health ok$`)
}

func TestKeysFollowEveryPage(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	var operations strings.Builder
	for i := range bounds.AdminPageItemsMax + 1 {
		fmt.Fprintf(&operations, "put %d v\n", i)
	}
	s.ok("kv apply kv://r/a/k -", operations.String())
	if lines := strings.Count(s.ok("kv keys kv://r/a/k @ --json", ""), "\n"); lines != bounds.AdminPageItemsMax+1 {
		t.Errorf("%d keys", lines)
	}
}

func TestConnectorsAreListedAsText(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	report := `{"state":"running","role":"sink","kind":"mqtt","endpoint":"e","queue":"queue://r/a/k","delivery":"at_least_once",` +
		`"level":"accepted","duplicates":"possible","lag":7,"lag_precision":"exact","moved":3,"reason":"a\u001b[2Jb"}`
	s.ok("kv put kv://fitz-connect/connectors/status out -", report)
	s.shows("connector ls @", `^out stale \(was running\) queue://r/a/k mqtt:e at_least_once, accepted, duplicates possible 7 3 0 0 a\\u001b\[2Jb$`)
}
