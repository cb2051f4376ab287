package cron

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

var full = flag.Bool("full", false, "compare many texts with the oracle over every minute of eight years")

// oracle is the numeric part of H-06 as it is written, without bits and without a short cut. Its fields have an entry for each number from 0 on.
type oracle [5][]bool

var item = regexp.MustCompile(`^(?:\*(?:/(\d+))?|(\d+)|(\d+)-(\d+)(?:/(\d+))?)$`)

func parseSlowly(text string) (o oracle, ok bool) {
	words := strings.Fields(text)
	if len(words) != len(o) {
		return o, false
	}
	for i, limits := range [][2]int{{0, 59}, {0, 23}, {1, 31}, {1, 12}, {0, 6}} {
		o[i] = make([]bool, limits[1]+1)
		for part := range strings.SplitSeq(words[i], ",") {
			m := item.FindStringSubmatch(part)
			if m == nil {
				return o, false
			}
			low, high, step := or(m[2]+m[3], limits[0]), or(m[2]+m[4], limits[1]), or(m[1]+m[5], 1)
			if low < limits[0] || high > limits[1] || low > high || step < 1 || step > 65535 {
				return o, false
			}
			for n := low; n <= high; n++ {
				o[i][n] = o[i][n] || (n-low)%step == 0
			}
		}
	}
	return o, true
}

func or(digits string, otherwise int) int {
	if digits == "" {
		return otherwise
	}
	n, _ := strconv.Atoi(digits) // the largest number for one beyond it
	return n
}

func (o oracle) onDate(t time.Time) bool {
	onDay, onWeekday := o[2][t.Day()], o[4][t.Weekday()]
	if slices.Contains(o[2][1:], false) && slices.Contains(o[4], false) {
		return o[3][t.Month()] && (onDay || onWeekday)
	}
	return o[3][t.Month()] && onDay && onWeekday
}

func (o oracle) matches(t time.Time) bool { return o[0][t.Minute()] && o[1][t.Hour()] && o.onDate(t) }

// firstDate returns the first date within that many years, beginning with the day of t.
func (o oracle) firstDate(t time.Time, years int) (time.Time, bool) {
	for end := t.AddDate(years, 0, 0); t.Before(end); t = t.Add(24 * time.Hour) {
		if o.onDate(t) {
			return t, true
		}
	}
	return t, false
}

// start is behind the last 29th of February before 2100, which has none.
var start = time.Date(2096, 3, 1, 0, 0, 0, 0, time.UTC)

var (
	good = []string{
		"*/7 1-23/5 */2 1-2,7 1,3-4", "0 0 29 2 *", "59 23 31 * *", "* * * * *", "0 12 * * 0", "0 0 30 2 1", "5,10-12,*/20 0 1-31 6-8 6", "0 0 13 * 0-6",
		"00 007 1 1 *", " 1\t2  3 4 5 ", "*/60 */100 1-1/3 12 */1",
	}
	bad = map[string]string{
		"":                                "0 fields",
		"* * * *":                         "4 fields",
		"0 * * * * *":                     "6 fields are not supported",
		"0 0 12 * * ? 2030":               "7 fields are not supported",
		"0 9 * * * Asia/Tokyo":            "a time zone after the fields is not supported; start with CRON_TZ=Asia/Tokyo",
		"@every 5":                        "@every takes whole seconds",
		"@reboot":                         "@reboot is not supported",
		"@often":                          `"@often" is not @hourly`,
		"@daily 5":                        "@daily stands for all five fields",
		"60 * * * *":                      "minute",
		"*/0 * * * *":                     "minute",
		"-1 * * * *":                      "minute",
		"+1 * * * *":                      "minute",
		"1,,2 * * * *":                    "minute",
		"*-5 * * * *":                     "minute",
		"*/2/2 * * * *":                   "minute",
		"MON * * * *":                     "minute",
		"* 24 * * *":                      "hour",
		"* 5-4 * * *":                     `hour: the range "5-4" runs backwards`,
		"* 1-2-3 * * *":                   "hour",
		"* 1- * * *":                      "hour",
		"* * 0 * *":                       "day",
		"* * 32 * *":                      "day",
		"* * L * *":                       `day: "L": L, W and # are not supported`,
		"* * 15W * *":                     `day: "15W": L, W and # are not supported`,
		"* * * * 5L":                      `weekday: "5L": L, W and # are not supported`,
		"* * * * fri#3":                   `weekday: "fri#3": L, W and # are not supported`,
		"* * * 0 *":                       "month",
		"* * * 13 *":                      "month",
		"* * * MON *":                     `month: "MON" is not a number from 1 to 12 or a name such as JAN`,
		"* * * * 8":                       "weekday",
		"* * * * SAT-MON":                 "weekday",
		"CRON_TZ=UTC":                     "0 fields",
		"CRON_TZ= * * * * *":              "unknown time zone",
		"CRON_TZ=Mars/Olympus * * * * *":  "unknown time zone",
		"CRON_TZ=Local * * * * *":         "unknown time zone",
		"CRON_TZ=localtime * * * * *":     "unknown time zone",
		"CRON_TZ=posix/Asia/Tokyo @daily": "unknown time zone",
		"CRON_TZ=Europe @daily":           "unknown time zone",
		"0 0 30 2 *":                      "none of these days",
		"0 0 31 2,4,6,9 0-6":              "none of these days",
	}
)

func TestMistakesNameTheirField(t *testing.T) {
	for text, want := range bad {
		if _, err := Parse(text); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: %v, want %s", text, err, want)
		}
	}
}

// spellings maps the forms of crontab(5) and other crons to their numeric form.
var spellings = map[string]string{
	"0 9 * * MON-FRI":      "0 9 * * 1-5",
	"0 9 * * mon,Wed":      "0 9 * * 1,3",
	"0 9 * * FRI-SUN":      "0 9 * * 0,5,6",
	"0 9 * * sun-sun":      "0 9 * * 0",
	"0 9 * * Saturday":     "0 9 * * 6",
	"0 0 1 jan-DEC/3 *":    "0 0 1 1,4,7,10 *",
	"0 0 1 JUL *":          "0 0 1 7 *",
	"0 0 * * 7":            "0 0 * * 0",
	"0 0 13 * 1-7":         "0 0 13 * *",
	"0 0 * * 6-7":          "0 0 * * 0,6",
	"0 0 * * 1-7/2":        "0 0 * * 0,1,3,5",
	"0 0 * * 1/2":          "0 0 * * 1,3,5",
	"5/15 * * * *":         "5,20,35,50 * * * *",
	"0 0 ? * 1":            "0 0 * * 1",
	"0 0 1 * ?":            "0 0 1 * *",
	"@hourly":              "0 * * * *",
	" @DAILY ":             "0 0 * * *",
	"@midnight":            "0 0 * * *",
	"@weekly":              "0 0 * * 0",
	"@monthly":             "0 0 1 * *",
	"@yearly":              "0 0 1 1 *",
	"@annually":            "0 0 1 1 *",
	"TZ=Asia/Tokyo @daily": "CRON_TZ=Asia/Tokyo 0 0 * * *",
}

func mustParse(t *testing.T, text string) Schedule {
	t.Helper()
	s, err := Parse(text)
	if err != nil {
		t.Fatalf("%q: %v", text, err)
	}
	return s
}

func TestSpellings(t *testing.T) {
	for text, numeric := range spellings {
		if mustParse(t, text) != mustParse(t, numeric) {
			t.Errorf("%q is not %q", text, numeric)
		}
	}
}

func TestStepLargerThanItsRangeGetsAWarning(t *testing.T) {
	for text, want := range map[string]string{
		"*/90 * * * *":    "minute: the step 90 is larger than its range 0-59, so it selects only 0; @every takes any interval",
		"0 9-17/12 * * *": "hour: the step 12 is larger than its range 9-17, so it selects only 9; @every takes any interval",
		"*/60 */24 * * *": "",
		"5/15 * * * *":    "",
	} {
		if got := Warning(text); got != want {
			t.Errorf("%q: %q", text, got)
		}
	}
}

func randomText(random *rand.Rand) string {
	var words []string
	for _, f := range fields {
		var items []string
		for range 1 + random.IntN(2) {
			low, step := f.low+random.IntN(f.high-f.low+1), 1+random.IntN(f.high)
			span := fmt.Sprint(low, "-", low+random.IntN(f.high-low+1))
			items = append(items, []string{"*", fmt.Sprint(low), fmt.Sprint(low), span, fmt.Sprint("*/", step), fmt.Sprint(span, "/", step)}[random.IntN(6)])
		}
		words = append(words, strings.Join(items, ","))
	}
	return strings.Join(words, " ")
}

// Matches and Next agree with the oracle in every minute of eight years, whatever the zone of their argument.
func TestEveryMinuteOfEightYears(t *testing.T) {
	texts := slices.Clone(good[:1])
	if random := rand.New(rand.NewPCG(1, 2)); *full {
		for texts = slices.Clone(good); len(texts) < 200; {
			texts = append(texts, randomText(random))
		}
	}
	zone := time.FixedZone("", -(9*60+30)*60)
	for _, text := range texts {
		o, _ := parseSlowly(text)
		s, err := Parse(text)
		if _, possible := o.firstDate(start, 400); possible != (err == nil) {
			t.Fatalf("%q: %v", text, err)
		} else if !possible {
			continue
		}
		next := s.Next(start.Add(-time.Nanosecond))
		for at, end := start, start.AddDate(8, 0, 0); at.Before(end); at = at.Add(time.Minute) {
			due, within := o.matches(at), at.Add(59*time.Second).In(zone)
			if due != s.Matches(within) || due != at.Equal(next) || at.After(next) {
				t.Fatalf("%q at %v: due %v, next %v", text, at, due, next)
			}
			if due || at.Unix()%(997*60) == 0 { // also from the middle of a gap
				again := s.Next(within)
				if !due && !again.Equal(next) {
					t.Fatalf("%q behind %v: %v, before %v", text, at, again, next)
				}
				next = again
			}
		}
	}
}

// A text is refused exactly when 400 years have no date for it.
func TestFourHundredYears(t *testing.T) {
	refused := 0
	for month := 1; month <= 12; month++ {
		for _, day := range []string{"1", "28", "29", "30", "31", "30-31", "*/30"} {
			for _, weekday := range []string{"*", "0-6", "3"} {
				text := fmt.Sprintf("0 0 %s %d %s", day, month, weekday)
				o, _ := parseSlowly(text)
				first, possible := o.firstDate(start, 400)
				s, err := Parse(text)
				if possible != (err == nil) || possible && !s.Next(start.Add(-1)).Equal(first) {
					t.Errorf("%q: %v, want %v", text, err, first)
				}
				if !possible {
					refused++
				}
			}
		}
	}
	if refused != 2*(3+4) { // three of February, and four months without a 31st
		t.Errorf("%d are refused", refused)
	}
}

func TestExplain(t *testing.T) {
	for text, want := range map[string]string{
		"* * * * *":                    "minute: every minute; hour: every hour; day: every day; month: every month; weekday: every day",
		"*/20 9-17 1,2 1-3,5 1-5":      "minute: 0, 20, 40; hour: 9 to 17; day: 1, 2; month: January to March, May; weekday: Monday to Friday, or one of the days above",
		"CRON_TZ=Asia/Tokyo 0 9 * * *": "minute: 0; hour: 9; day: every day; month: every month; weekday: every day; time zone: Asia/Tokyo",
		"57-59 0 1-31 12 0,6":          "minute: 57 to 59; hour: 0; day: every day; month: December; weekday: Sunday, Saturday",
	} {
		s, err := Parse(text)
		if got := strings.Join(s.Explain(), "; "); err != nil || got != want {
			t.Errorf("%q: %s, %v", text, got, err)
		}
	}
}

func FuzzParse(f *testing.F) {
	for i, text := range good {
		f.Add(text, uint32(i)<<28)
	}
	for text := range spellings {
		f.Add(text, uint32(1)<<30)
	}
	for text := range bad {
		f.Add(text, uint32(0))
	}
	f.Fuzz(func(t *testing.T, text string, seconds uint32) {
		s, err := Parse(text)
		from := time.Unix(int64(seconds), 0).UTC()
		if err == nil {
			if next := s.Next(from); !s.Matches(next) || !s.Latest(next).Equal(next) || s.Count(from, next) != 1 {
				t.Fatalf("%q after %v: %v", text, from, next)
			}
		}
		o, numeric := parseSlowly(text)
		if !numeric {
			return
		}
		if _, possible := o.firstDate(start, 400); possible != (err == nil) {
			t.Fatalf("%q: %v", text, err)
		} else if !possible {
			return
		}
		want := from.Truncate(time.Minute).Add(time.Minute)
		for ; !o.matches(want); want = want.Add(time.Minute) {
			if !o.onDate(want) {
				want = want.Truncate(24 * time.Hour).Add(24*time.Hour - time.Minute)
			}
		}
		if got := s.Next(from); !got.Equal(want) || !s.Matches(got) || len(s.Explain()) != len(fields) {
			t.Fatalf("%q behind %v: %v, want %v", text, from, got, want)
		}
	})
}
