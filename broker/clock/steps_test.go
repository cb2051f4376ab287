package clock_test

import (
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

func TestOnlyLargeStepsPause(t *testing.T) {
	start := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	c := clock.NewManual(start)
	var logged []time.Duration
	steps := clock.NewSteps(c, time.Hour, time.Minute, func(step time.Duration) { logged = append(logged, step) })
	for i, row := range []struct {
		step, advance, former time.Duration // former is since start
		paused                bool
	}{
		{advance: 5 * time.Hour, former: 5 * time.Hour},
		{step: -time.Hour, former: 4 * time.Hour},
		{step: 8 * time.Hour, former: 4 * time.Hour, paused: true},
		{step: -2 * time.Hour, advance: time.Second, former: 4*time.Hour + time.Second, paused: true},
		{advance: 59 * time.Second, former: 4*time.Hour + time.Minute, paused: true},
		{advance: time.Second, former: 10*time.Hour + 61*time.Second},
	} {
		c.SetWall(c.Wall().Add(row.step))
		c.Advance(row.advance)
		if r := steps.Look(); !r.Wall.Equal(c.Wall()) || r.Paused != row.paused || r.Former.Sub(start) != row.former {
			t.Errorf("row %d: %+v", i, r)
		}
	}
	if !slices.Equal(logged, []time.Duration{8 * time.Hour, -2 * time.Hour}) || steps.Look().Steps != 2 {
		t.Errorf("logged %v", logged)
	}
}
