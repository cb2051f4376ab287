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
	var got map[string]any
	if err := json.Unmarshal([]byte(s.ok("schedule ls schedule://r/a/** --json", "")), &got); err != nil ||
		got["cron"] != "0 12 29 2 *" || got["mode"] != "single" || got["payload_base64"] != "/w==" || !strings.HasSuffix(got["next_at"].(string), "-02-29T12:00:00Z") {
		t.Errorf("%v, %v", got, err)
	}
	s.steps(
		step{line: "schedule cancel schedule://r/a/k/leap", message: "in tenant 1"},
		step{line: "schedule cancel schedule://r/a/k/leap", message: "in tenant 1"},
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

func TestDefinitionWithAQueue(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const create = "schedule create schedule://r/a/k/o 0~9~29~feb~* "
	s.steps(
		step{line: create + "--missed all", code: exitUsage, message: "--missed requires --queue"},
		step{line: create + "--queue queue://r/a/k --missed some", code: exitUsage, message: "once, all or skip"},
		step{line: create + "--queue queue://r/a/k --single", code: exitUsage, message: "--single is for live"},
		step{line: create + "--queue queue://r/a/*", code: exitUsage, message: "route"},
		step{line: create + "--tz Berlin", code: exitUsage, message: "unknown time zone"},
		step{line: create + "x --queue queue://r/a/k --missed all --tz Asia/Tokyo"},
	)
	var got map[string]any
	if err := json.Unmarshal([]byte(s.ok("schedule ls --json", "")), &got); err != nil || got["queue"] != "queue://r/a/k" ||
		got["missed"] != "all" || got["time_zone"] != "Asia/Tokyo" || got["misses"] != 0.0 ||
		!strings.HasSuffix(got["next_at"].(string), "-02-29T00:00:00Z") {
		t.Errorf("%v, %v", got, err)
	}
	if row := strings.Join(strings.Fields(s.ok("schedule ls", "")), " "); !strings.HasSuffix(row, "Asia/Tokyo queue://r/a/k (all) 0 x") {
		t.Error(row)
	}
}

func TestNextRejectsAnExpressionThatIsTooLongToCreate(t *testing.T) {
	t.Parallel()
	longest := strings.Repeat("0", bounds.ScheduleCronBytesMax%2) + "1" + strings.Repeat(",1", bounds.ScheduleCronBytesMax/2-5) + " 11 * * *"
	if code, _, message := inProcess("schedule", "next", longest); len(longest) != bounds.ScheduleCronBytesMax || code != exitOK {
		t.Errorf("%d bytes: exit code %d, %s", len(longest), code, message)
	}
	for _, args := range [][]string{{"1" + longest}, {longest, "--tz", "Europe/Berlin"}} {
		code, _, message := inProcess(append([]string{"schedule", "next"}, args...)...)
		if code != exitUsage || !strings.Contains(message, "schedule_cron_bytes_max") {
			t.Errorf("%q: exit code %d, %s", args, code, message)
		}
	}
}

func TestNextTimesInAZone(t *testing.T) {
	code, out, errs := inProcess("schedule", "next", "*/90 9 * * *", "--tz", "Asia/Kathmandu", "--count", "1")
	if code != exitOK || !strings.Contains(out, "weekday: every day\ntime zone: Asia/Kathmandu\n") ||
		!strings.Contains(out, "T09:00:00+05:45 ") || !strings.Contains(errs, "warning: minute: the step 90 is larger") {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
}
