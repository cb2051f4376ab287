package cron

import (
	"crypto/sha256"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"
)

// H-14: a year in ten zones has the times of an independent implementation. testdata/cronsim_year.py writes their
// number and digest.
func TestYearInTenZonesAgreesWithCronsim(t *testing.T) {
	expected, err := os.ReadFile("testdata/cronsim-2024.txt")
	if err != nil {
		t.Fatal(err)
	}
	from := time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)
	to, zones := from.AddDate(1, 0, 0), map[*time.Location]bool{}
	for line := range strings.Lines(string(expected)) {
		text, want, _ := strings.Cut(strings.TrimSpace(line), "\t")
		s, digest, n := mustParse(t, text), sha256.New(), int64(0)
		zones[s.Zone()] = true
		for previous, at := from, s.Next(from); !at.After(to); previous, at = at, s.Next(at) {
			if !s.Matches(at) || n > 0 && !s.Latest(at.Add(-time.Second)).Equal(previous) {
				t.Fatalf("%q: Matches or Latest disagrees with Next at %v", text, at)
			}
			n++
			fmt.Fprintln(digest, at.Unix())
		}
		if got := fmt.Sprintf("%d %.8x", n, digest.Sum(nil)); got != want || s.Count(from, to) != n {
			t.Errorf("%q: %s and a count of %d, want %s", text, got, s.Count(from, to), want)
		}
	}
	if len(zones) != 10 {
		t.Errorf("%d zones", len(zones))
	}
}

// H-14
func TestTimesAroundAJump(t *testing.T) {
	for _, c := range []struct{ zone, fields, after, want string }{
		{"Europe/Berlin", "30 2 * * *", "2024-03-30T12:00:00Z", "03:00+02:00 02:30+02:00"},
		{"Europe/Berlin", "0,30 2,3 * * *", "2024-03-30T12:00:00Z", "03:00+02:00 03:30+02:00 02:00+02:00"},
		{"Europe/Berlin", "30 2 * * *", "2024-10-26T12:00:00Z", "02:30+02:00 02:30+01:00"}, // on two days
		{"Europe/Berlin", "30 2,3 * * *", "2024-10-26T12:00:00Z", "02:30+02:00 03:30+01:00"},
		{"Europe/Berlin", "30 * * * *", "2024-10-27T00:00:00Z", "02:30+02:00 02:30+01:00 03:30+01:00"},
		{"Europe/Berlin", "30 0-23 * * *", "2024-10-27T00:00:00Z", "02:30+02:00 02:30+01:00 03:30+01:00"},
		{"Europe/Berlin", "30 * * * *", "2024-03-31T00:00:00Z", "01:30+01:00 03:30+02:00"},
		{"Australia/Lord_Howe", "15 2 * * *", "2024-10-05T00:00:00Z", "02:30+11:00 02:15+11:00"},
		{"America/Santiago", "@daily", "2024-09-07T12:00:00Z", "01:00-03:00 00:00-03:00"},
		{"Pacific/Apia", "0 12 30 12 *", "2011-12-01T00:00:00Z", "00:00+14:00"},            // a whole day was skipped
		{"Europe/Berlin", "0 12 * * *", "2096-12-30T12:00:00Z", "12:00+01:00 12:00+01:00"}, // the end of a leap year
	} {
		s := mustParse(t, "CRON_TZ="+c.zone+" "+c.fields)
		at, _ := time.Parse(time.RFC3339, c.after)
		var got []string
		for range strings.Fields(c.want) {
			at = s.Next(at)
			got = append(got, at.In(s.Zone()).Format("15:04Z07:00"))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}

// Count takes hours and days whole. It agrees with Matches from any start, across both jumps.
func TestCountAgreesWithMatches(t *testing.T) {
	for _, fields := range []string{"* * * * *", "0,20,45 1-3 * * *", "*/7 2 * * SUN", "5 4 * 3,4 MON"} {
		s := mustParse(t, "CRON_TZ=Australia/Lord_Howe "+fields)
		for _, jump := range []time.Time{
			time.Date(2024, 4, 6, 15, 0, 0, 0, time.UTC), time.Date(2024, 10, 5, 15, 30, 0, 0, time.UTC),
		} {
			end, want := jump.Add(50*time.Hour+7*time.Minute), int64(0)
			for after := end; jump.Sub(after) < 50*time.Hour; after = after.Add(-time.Minute) {
				if after.Minute()%13 == 0 && s.Count(after, end) != want {
					t.Fatalf("%q after %v: %d, want %d", fields, after, s.Count(after, end), want)
				}
				if s.Matches(after) {
					want++
				}
			}
		}
	}
}

func TestWithZone(t *testing.T) {
	for _, c := range []struct{ text, zone, want string }{
		{"@daily", "", "@daily"},
		{"@daily", "Asia/Tokyo", "CRON_TZ=Asia/Tokyo @daily"},
		{"TZ=Asia/Tokyo @daily", "Asia/Tokyo", "TZ=Asia/Tokyo @daily"},
		{"TZ=UTC @daily", "Asia/Tokyo", `the expression has the time zone "UTC", but the option says "Asia/Tokyo"`},
		{"* * * *", "UTC 5", `unknown time zone "UTC 5"; use an IANA name such as Europe/Berlin`},
	} {
		got, err := WithZone(c.text, c.zone)
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}
