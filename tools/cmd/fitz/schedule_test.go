//go:build unix

package main

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
)

func TestDefinitions(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.steps(
		step{line: "schedule create schedule://r/a/k/leap 0~12~29~2~* - --single", input: "\xff"},
		step{line: "schedule create schedule://r/b/k/other *~*~*~*~*"},
		step{line: "schedule create schedule://r/a/k/x 0~0~30~2~*", code: exitUsage, message: "cron: "},
		step{line: "schedule create schedule://r/a/k/x *~*~*~*~* -", input: strings.Repeat("x", bounds.ScheduleEntryBytesMax), code: exitUsage, message: "payload: at most"},
		step{line: "schedule watch schedule://** --hex -- cat", code: exitUsage, message: "are for printing"},
	)
	var got map[string]string
	if err := json.Unmarshal([]byte(s.ok("schedule ls schedule://r/a/** --json", "")), &got); err != nil ||
		got["cron"] != "0 12 29 2 *" || got["mode"] != "single" || got["payload_base64"] != "/w==" || !strings.HasSuffix(got["next_at"], "-02-29T12:00:00Z") {
		t.Errorf("%v, %v", got, err)
	}
	s.steps(
		step{line: "schedule cancel schedule://r/a/k/leap"},
		step{line: "schedule cancel schedule://r/a/k/leap"},
		step{line: "schedule ls schedule://r/a/** --json"},
	)
}

func TestNextTimes(t *testing.T) {
	before := time.Now()
	code, out, errs := inProcess("schedule", "next", "30 6 * * 1", "--count", "2", "--url", "fitz://127.0.0.1:1")
	fields, times, _ := strings.Cut(out, "\n\n")
	if code != exitOK || fields != "minute: 30\nhour: 6\nday: every day\nmonth: every month\nweekday: Monday" {
		t.Fatalf("exit code %d: %s%s", code, out, errs)
	}
	first, err := time.Parse(time.RFC3339, strings.Fields(times)[0])
	want := first.Format(time.DateOnly) + "T06:30:00Z Monday\n" + first.AddDate(0, 0, 7).Format(time.RFC3339) + " Monday\n"
	if err != nil || times != want || !first.After(before) || first.AddDate(0, 0, -7).After(time.Now()) {
		t.Errorf("%q, %v", times, err)
	}
}
