package standby

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

// indexClock is the clock of a standby's index, which turns stored wall times into monotonic
// deadlines. It remembers the range of its readings, because the wall time may later prove wrong: a
// node that starts does not know the others' clocks yet. It is not safe for concurrent use.
type indexClock struct {
	clock.Clock
	earliest, latest time.Time // of the wall times at the instant 0; zero before the first reading
}

func (c *indexClock) Wall() time.Time {
	before, wall, after := c.Now(), c.Clock.Wall().Round(0), c.Now()
	if origin := wall.Add(-time.Duration(before)); c.earliest.IsZero() || origin.Before(c.earliest) {
		c.earliest = origin
	}
	if origin := wall.Add(-time.Duration(after)); origin.After(c.latest) {
		c.latest = origin
	}
	return wall
}

// strayed reports whether a reading was so far off that data would expire early, or a delay end late.
func (c *indexClock) strayed(limit time.Duration) bool {
	before, wall := c.Now(), c.Clock.Wall().Round(0)
	reached, after := clock.Reached(c.Clock, wall), c.Now()
	return !c.earliest.IsZero() && (c.latest.Sub(reached.Add(-time.Duration(before))) > limit ||
		wall.Add(-time.Duration(after)).Sub(c.earliest) > limit)
}
