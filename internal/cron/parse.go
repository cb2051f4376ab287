package cron

import (
	"errors"
	"fmt"
	"math/bits"
	"regexp"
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
	names     func(int) string // of its values; nil if they have none
}

var fields = [...]field{
	minute:  {"minute", 0, 59, nil},
	hour:    {"hour", 0, 23, nil},
	day:     {"day", 1, 31, nil},
	month:   {"month", 1, 12, func(n int) string { return time.Month(n).String() }},
	weekday: {"weekday", 0, 6, func(n int) string { return time.Weekday(n).String() }},
}

// lastSunday is the second number of Sunday, with which a range such as 1-7 can end.
const lastSunday = 7

var shorthands = map[string]string{
	"@yearly": "0 0 1 1 *", "@annually": "0 0 1 1 *", "@monthly": "0 0 1 * *", "@weekly": "0 0 * * 0",
	"@daily": "0 0 * * *", "@midnight": "0 0 * * *", "@hourly": "0 * * * *",
}

// Parse returns a schedule that is due in some minute. The error names the field or the unsupported form.
func Parse(text string) (Schedule, error) {
	var p parser
	err := p.parse(text)
	return p.Schedule, err
}

// Warning returns what is valid in an expression but probably not meant, or the empty string.
func Warning(text string) string {
	var p parser
	if p.parse(text) != nil {
		return ""
	}
	return p.warning
}

type parser struct {
	Schedule
	warning string
}

func (p *parser) parse(text string) (err error) {
	words := strings.Fields(text)
	if name, prefixed := zonePrefix(words); prefixed {
		if p.zone, err = loadZone(name); err != nil {
			return err
		}
		words = words[1:]
	}
	if len(words) > 0 && strings.EqualFold(words[0], "@every") {
		return p.parseInterval(words[1:])
	}
	if words, err = fiveFields(words); err != nil {
		return err
	}
	for i, f := range fields {
		for item := range strings.SplitSeq(words[i], ",") {
			if err := p.addItem(i, item); err != nil {
				return fmt.Errorf("%s: %w", f.name, err)
			}
		}
	}
	if !p.possible() {
		return errors.New("none of these days exists in these months")
	}
	p.fixedTime = p.zone != nil && p.restricted(minute) && p.restricted(hour) &&
		!strings.ContainsAny(words[minute]+words[hour], "*?")
	return nil
}

// fiveFields expands a shorthand, and explains the forms of other crons that have no five fields.
func fiveFields(words []string) ([]string, error) {
	const five = "minute, hour, day, month and weekday"
	if len(words) > 0 && strings.HasPrefix(words[0], "@") {
		return expand(words)
	}
	switch n := len(words); {
	case n == len(fields):
		return words, nil
	case n == 6 && isZone(words[5]):
		return nil, fmt.Errorf("a time zone after the fields is not supported; start with CRON_TZ=%s", words[5])
	case n == 6 || n == 7:
		return nil, fmt.Errorf("%d fields are not supported (no seconds, year or command); write five: %s", n, five)
	default:
		return nil, fmt.Errorf("%d fields instead of five: %s", n, five)
	}
}

func expand(words []string) ([]string, error) {
	switch name := strings.ToLower(words[0]); {
	case name == "@reboot":
		return nil, errors.New("@reboot is not supported: a schedule is due at times, not at the start of a program")
	case shorthands[name] == "":
		return nil, fmt.Errorf("%q is not @hourly, @daily, @midnight, @weekly, @monthly, @yearly, @annually or @every",
			words[0])
	case len(words) > 1:
		return nil, fmt.Errorf("%s stands for all five fields, but %q follows it", name, words[1])
	default:
		return strings.Fields(shorthands[name]), nil
	}
}

// quartzItem matches the last day, the nearest working day and the nth weekday of Quartz.
var quartzItem = regexp.MustCompile(`(?i)^(\d*L|[a-z]{3}L|L-\d+|LW|\d+W|\w+#\d+)$`)

// addItem adds the values of one item of a field's list.
func (p *parser) addItem(i int, item string) error {
	span, stride, stepped := strings.Cut(item, "/")
	low, high, err := parseSpan(i, span, stepped)
	if err != nil {
		if quartzItem.MatchString(item) {
			return fmt.Errorf("%q: L, W and # are not supported", item)
		}
		return err
	}
	step := 1
	if stepped {
		if step, err = number(stride, 1, 1<<16-1); err != nil {
			return err
		}
	}
	if step > high-low+1 && p.warning == "" {
		p.warning = fmt.Sprintf("%s: the step %d is larger than its range %d-%d, so it selects only %d; @every takes any interval",
			fields[i].name, step, low, high, low)
	}
	for n := low; n <= high; n += step {
		if i == weekday && n == lastSunday {
			p.values[i] |= 1 << time.Sunday
		} else {
			p.values[i] |= 1 << n
		}
	}
	return nil
}

// parseSpan reads an item without its step. A single value with a step extends to the end of the field.
func parseSpan(i int, span string, stepped bool) (low, high int, err error) {
	f := fields[i]
	if span == "*" || span == "?" {
		return f.low, f.high, nil
	}
	first, last, ranged := strings.Cut(span, "-")
	if low, err = parseValue(i, first); err != nil {
		return 0, 0, err
	}
	switch {
	case !ranged && stepped:
		return low, max(low, f.high), nil
	case !ranged:
		return low, low, nil
	}
	if high, err = parseValue(i, last); err != nil {
		return 0, 0, err
	}
	if i == weekday && high == 0 && low > 0 { // FRI-SUN
		high = lastSunday
	}
	if high < low {
		return 0, 0, fmt.Errorf("the range %q runs backwards; write two ranges with a comma", span)
	}
	return low, high, nil
}

// parseValue reads a number, or the English name of a month or weekday, whole or as its first three letters.
func parseValue(i int, text string) (int, error) {
	f, highest := fields[i], fields[i].high
	if i == weekday {
		highest = lastSunday
	}
	n, err := number(text, f.low, highest)
	if err == nil || f.names == nil {
		return n, err
	}
	for n := f.low; n <= f.high; n++ {
		if name := f.names(n); strings.EqualFold(text, name) || strings.EqualFold(text, name[:3]) {
			return n, nil
		}
	}
	return 0, fmt.Errorf("%w or a name such as %s", err, strings.ToUpper(f.names(1)[:3]))
}

func number(text string, low, high int) (int, error) {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil || int(n) < low || int(n) > high {
		return 0, fmt.Errorf("%q is not a number from %d to %d", text, low, high)
	}
	return int(n), nil
}

// possible is the rule of 400 years, after which the calendar repeats: a leap year has every date, and each of its
// months every weekday.
func (s Schedule) possible() bool {
	for m := fields[month].low; m <= fields[month].high; m++ {
		lastDay := time.Date(2000, time.Month(m+1), 0, 0, 0, 0, 0, time.UTC).Day()
		if s.has(month, m) && (s.restricted(weekday) || bits.TrailingZeros64(s.values[day]) <= lastDay) {
			return true
		}
	}
	return false
}
