package httpshape

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"time"
)

// Seconds returns milliseconds as the API writes a duration, such as 1.5s.
func Seconds(ms uint64) string {
	if ms%1000 == 0 {
		return strconv.FormatUint(ms/1000, 10) + "s"
	}
	return strings.TrimRight(fmt.Sprintf("%d.%03d", ms/1000, ms%1000), "0") + "s"
}

// Span is the durations that a member accepts, in milliseconds.
type Span struct {
	Least, Most, Step uint64
	Limit             string // the name of Most, if it has one
}

// WaitLimit names the limit of every duration that holds a request open.
const WaitLimit = "http_wait_ms_max"

// Span returns the range of a Duration, given the current values of its Max and of WaitLimit.
func (m *Member) Span(most, waitMs uint64) Span {
	const longest = uint64(math.MaxInt64 / time.Millisecond)
	s := Span{Step: m.Unit, Most: min(most, longest/m.Unit) * m.Unit, Limit: m.Limit}
	if m.Fraction != "" {
		s.Step = 1
	}
	s.Least = uint64(m.Min) * s.Step
	if m.Waits && waitMs < s.Most {
		s.Most, s.Limit = waitMs, WaitLimit
	}
	return s
}

// String describes the range, such as "from 1s to 30s (queue_wait_secs_max) in whole seconds".
func (s Span) String() string {
	step := "milliseconds"
	if s.Step > 1 {
		step = "seconds"
	}
	return "from " + Seconds(s.Least) + " to " + Seconds(s.Most) + Cite(s.Limit) + " in whole " + step
}

// Cite returns the name of a limit as it follows the limit's value, or "" for a limit without a name.
func Cite(limit string) string {
	if limit == "" {
		return ""
	}
	return " (" + limit + ")"
}
