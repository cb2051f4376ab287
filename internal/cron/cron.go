// Package cron reads the five fields of schedule.md H-06, in UTC.
//
// The common parsers accept names and take "*/2" for an unrestricted day, which the reference does not.
package cron

import (
	"errors"
	"fmt"
	"math/bits"
	"strconv"
	"strings"
	"time"
)

const (
	minute = iota
	hour
	day
	month
	weekday
)

type field struct {
	name      string
	low, high int
}

var fields = [...]field{minute: {"minute", 0, 59}, hour: {"hour", 0, 23}, day: {"day", 1, 31}, month: {"month", 1, 12}, weekday: {"weekday", 0, 6}}

// Schedule has the values of each field as bits.
type Schedule [len(fields)]uint64

// Parse returns a schedule that matches some minute. The error names the field.
func Parse(text string) (s Schedule, err error) {
	words := strings.Fields(text)
	if len(words) != len(fields) {
		return s, fmt.Errorf("%d fields instead of five: minute, hour, day, month and weekday", len(words))
	}
	for i, f := range fields {
		for item := range strings.SplitSeq(words[i], ",") {
			values, err := f.parse(item)
			if err != nil {
				return s, fmt.Errorf("%s: %w", f.name, err)
			}
			s[i] |= values
		}
	}
	if !s.possible() {
		return s, errors.New("none of these days exists in these months")
	}
	return s, nil
}

// possible is the rule of 400 years, after which the calendar repeats: a leap year has every date, and each of its months every weekday.
func (s Schedule) possible() bool {
	for m := fields[month].low; m <= fields[month].high; m++ {
		lastDay := time.Date(2000, time.Month(m+1), 0, 0, 0, 0, 0, time.UTC).Day()
		if s.has(month, m) && (s.restricted(weekday) || bits.TrailingZeros64(s[day]) <= lastDay) {
			return true
		}
	}
	return false
}

func (f field) parse(item string) (values uint64, err error) {
	span, stride, stepped := strings.Cut(item, "/")
	first, last, ranged := strings.Cut(span, "-")
	low, high, step := f.low, f.high, 1
	if span != "*" {
		if low, err = number(first, f.low, f.high); err != nil {
			return 0, err
		}
		if high = low; ranged {
			high, err = number(last, low, f.high)
		} else if stepped {
			err = fmt.Errorf("a step must follow * or a range, not %q", span)
		}
	}
	if stepped && err == nil {
		step, err = number(stride, 1, 1<<16-1)
	}
	for n := low; n <= high && err == nil; n += step {
		values |= 1 << n
	}
	return values, err
}

func number(text string, low, high int) (int, error) {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil || int(n) < low || int(n) > high {
		return 0, fmt.Errorf("%q is not a number from %d to %d", text, low, high)
	}
	return int(n), nil
}

func (s Schedule) has(i, value int) bool { return s[i]&(1<<value) != 0 }

func (s Schedule) restricted(i int) bool {
	return bits.OnesCount64(s[i]) <= fields[i].high-fields[i].low
}

func (s Schedule) matchesDate(t time.Time) bool {
	_, m, d := t.Date()
	onDay, onWeekday := s.has(day, d), s.has(weekday, int(t.Weekday()))
	if s.restricted(day) && s.restricted(weekday) {
		return s.has(month, int(m)) && (onDay || onWeekday)
	}
	return s.has(month, int(m)) && onDay && onWeekday
}

// Matches reports whether the schedule is due in the minute of t.
func (s Schedule) Matches(t time.Time) bool {
	t = t.UTC()
	return s.has(minute, t.Minute()) && s.has(hour, t.Hour()) && s.matchesDate(t)
}

// Next returns the first minute behind t in which a schedule of Parse is due.
func (s Schedule) Next(t time.Time) time.Time {
	for t = t.UTC().Truncate(time.Minute).Add(time.Minute); ; {
		step := time.Minute
		switch {
		case !s.has(month, int(t.Month())):
			t = time.Date(t.Year(), t.Month()+1, 1, 0, 0, 0, 0, time.UTC)
			continue
		case !s.matchesDate(t):
			step = 24 * time.Hour
		case !s.has(hour, t.Hour()):
			step = time.Hour
		case s.has(minute, t.Minute()):
			return t
		}
		t = t.Truncate(step).Add(step)
	}
}

// Explain returns a line for each field, such as "weekday: Monday to Friday".
func (s Schedule) Explain() []string {
	lines := make([]string, len(fields))
	for i, f := range fields {
		lines[i] = f.name + ": " + s.explain(i)
	}
	if s.restricted(day) && s.restricted(weekday) {
		lines[weekday] += ", or one of the days above"
	}
	return lines
}

func (s Schedule) explain(i int) string {
	if !s.restricted(i) {
		return "every " + fields[i].name
	}
	name := strconv.Itoa
	switch i {
	case month:
		name = func(n int) string { return time.Month(n).String() }
	case weekday:
		name = func(n int) string { return time.Weekday(n).String() }
	}
	var runs []string
	for left := s[i]; left != 0; {
		first := bits.TrailingZeros64(left)
		run, length := name(first), bits.TrailingZeros64(^(left >> first))
		if length < 3 {
			length = 1
		} else {
			run += " to " + name(first+length-1)
		}
		runs, left = append(runs, run), left>>(first+length)<<(first+length)
	}
	return strings.Join(runs, ", ")
}
