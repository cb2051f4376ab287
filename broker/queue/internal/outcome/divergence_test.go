package outcome

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

//
func TestDivergencesDoubleTheDelayAndSometimesThePatience(t *testing.T) {
	var delays, patiences []time.Duration
	d := &rows.Details{}
	for range 8 {
		x := Decide(Job{Details: d}, Options{MaxAttempts: 1}, Event{Kind: Diverged, Reason: "why"})
		d, delays, patiences = x.Details, append(delays, x.Delay/time.Second), append(patiences, ExtraPatience(x.Details)/time.Second)
	}
	if !slices.Equal(delays, []time.Duration{5, 10, 20, 40, 80, 160, 300, 300}) ||
		!slices.Equal(patiences, []time.Duration{0, 8, 0, 16, 0, 8, 0, 32}) {
		t.Errorf("seconds of delay %d, and of patience %d", delays, patiences)
	}
	x := Decide(Job{Details: d.WithDivergences(math.MaxUint32)}, Options{}, Event{Kind: Diverged})
	if !x.Details.Diverged() || x.Delay != 5*time.Minute {
		t.Errorf("after the greatest count: %d divergences, and a delay of %v", x.Details.Divergences(), x.Delay)
	}
}

//
func TestDivergenceWithoutRoomKeepsTheErrorOfAnEarlierOne(t *testing.T) {
	full, failed := Event{Kind: Diverged, Reason: "why", NoRoom: true}, &rows.Details{ReasonBytes: 9}
	if x := Decide(Job{Details: failed}, Options{}, full); x.Reason != "" || x.Details.Cause != rows.ReasonDropped || x.Details.ReasonBytes != 0 {
		t.Errorf("the first: %+v", x.Details)
	}
	if x := Decide(Job{Details: failed.WithDivergences(1)}, Options{}, full); x.Reason != "" || x.Details.LastErrorBytes() != 9 {
		t.Errorf("the second: %+v", x.Details)
	}
}

//
func TestErrorOfADivergenceNamesTheStepsAndTheRemedy(t *testing.T) {
	for _, c := range []struct{ called, codeError, want string }{
		{"pay", "", `called step "charge", and this run called step "pay" instead. ` + changeAdvice},
		{"", "", `called step "charge", and this run ended without calling it. ` + changeAdvice},
		{"", "no card", `called step "charge", and this run failed without calling it. ` + changeAdvice + ". The run's error: no card"},
		{"charge", "", `cancelled step "charge", and this run did not. ` + cancelAdvice},
	} {
		got := DescribeDivergence("charge", c.called, c.codeError)
		if got != "the flow has diverged: an earlier run "+c.want || !IsDivergence(got) || strings.Contains(WithoutCodeError(got), "no card") {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

//
func TestLongestErrorOfADivergenceKeepsItsNamesAndItsAdvice(t *testing.T) {
	missing, called := strings.Repeat("\x01", bounds.QueueStepNameBytesMax), strings.Repeat(`"`, bounds.QueueStepNameBytesMax)
	for _, start := range []string{"", "x"} { // so that one cut falls inside a character
		got := DescribeDivergence(missing, called, start+strings.Repeat("é", bounds.QueueReasonBytesMax/2-1))
		inInfo := fmt.Sprintf("job %d: %s", uint64(math.MaxUint64), got)
		if len(inInfo) > bounds.QueueReasonBytesMax || !utf8.ValidString(got) || !strings.HasSuffix(got, "é") ||
			!strings.Contains(got, missing) || !strings.Contains(got, called) || !strings.Contains(got, changeAdvice) {
			t.Errorf("%d bytes: %q", len(inInfo), got)
		}
	}
}

func TestDifferenceHasNeitherTheAdviceNorTheHandlersError(t *testing.T) {
	for text, want := range map[string]string{
		DescribeDivergence("charge", "", "no card"): `an earlier run called step "charge", and this run failed without calling it`,
		DescribeDivergence("ship", "ship", ""):      `an earlier run cancelled step "ship", and this run did not`,
		DescribeReuse("go", Wait, "no card"):        `an earlier run used the name "go" for a wait, and this run used it for a step or a send`,
		UnknownDivergence:                           "a run has not called a step that an earlier run called",
	} {
		if got := Difference(text); got != want {
			t.Errorf("%s: %s", text, got)
		}
	}
}
