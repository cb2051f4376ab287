package main

import (
	"strings"
	"testing"
)

func TestSearchFindsJobsInAnyStateBeyondTheFirstPage(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.ok(onQueue("configure --keep-finished 1h --first-backoff 1h --longest-backoff 1h"), "")
	s.ok(onQueue("send --unique order-5217 a"), "")
	s.ok(onQueue("receive"), "")
	s.ok(onQueue("send b"), "")
	s.failNext("5217 is locked")
	s.ok(onQueue("send --lines"), strings.Repeat("other\n", 1100)+"Order 5217\n")
	got := strings.Join(strings.Fields(s.ok(onQueue("search 5217 @"), "")), " ")
	want := `ID STATE ATTEMPTS GROUP UNIQUE STEP LAST ERROR 2 failing 1 - - - 5217 is locked 1103 ready 0 - - - - ` +
		`1 completed 0 - order-5217 - -`
	if strings.ReplaceAll(got, `"`, "") != want {
		t.Errorf("%s, want %s", got, want)
	}
	s.prints(onQueue("search 5217 --state ready --json @"), `"body_start":"Order 5217"`, `"id":"1103"`)
	if lines := strings.Count(s.ok(onQueue("search --count 3 --json @"), ""), "\n"); lines != 3 {
		t.Errorf("%d lines, want 3", lines)
	}
	if code, _, note := s.run(onQueue("search absent @"), ""); code != exitFailure || !strings.Contains(note, "no match among 1103 jobs") {
		t.Errorf("%d, %s", code, note)
	}
	s.ok(onQueue("send -"), threeBlocks+"5217")
	code, out, note := s.run(onQueue("search 5217 --json @"), "")
	if code != exitFailure || !strings.Contains(out, `"id":"1103"`) || !strings.Contains(note, "the bodies of 1 job were too large") {
		t.Errorf("%d, %s, %s", code, out, note)
	}
	s.ok(onQueue("search --state ready @"), "")
}
