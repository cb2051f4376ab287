package timer

import (
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

func TestSetReplacesADeadline(t *testing.T) {
	var w Wheel
	moved, other := &Deadline{}, &Deadline{}
	w.Set(moved, clock.Instant(time.Hour))
	w.Set(other, clock.Instant(2*time.Second))
	w.Set(moved, clock.Instant(time.Second))
	if got := slices.Collect(w.Expired(clock.Instant(2*time.Hour), 100)); !slices.Equal(got, []Item{moved, other}) {
		t.Errorf("fired %v", got)
	}
}
