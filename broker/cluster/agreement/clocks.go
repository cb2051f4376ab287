package agreement

import (
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// A clock's origin is its wall time at the instant 0 of this node's monotonic clock. It does not
// change as time passes, nor when this node's own wall clock steps. All are in microseconds.

// span contains a peer's origin. A report gives the earliest, because it was sent before it arrived,
// and an echo gives the latest. A slow link widens the span, and never looks like a wrong clock.
type span struct{ earliest, latest int64 }

// far is beyond every plausible time, and small enough for sums.
const far = 1 << 60

var anytime = span{-far, far}

func plausible(micros int64) int64 { return min(max(micros, -far/2), far/2) }

// clocks is where the other voters' clocks are.
type clocks struct {
	// A majority without this node has reached the origin earliest, and one has not passed latest.
	majority span
	// A majority with this node has reached the origin withOwn, if this node has.
	// The reachable others have reached the origin withoutOwn by themselves.
	withOwn, withoutOwn int64
	// A majority with this node has not passed the origin ceiling, if this node has not.
	ceiling   int64
	tolerance int64 // how far this node's clock may be outside of the span
	skewed    bool
}

var unchecked = clocks{majority: anytime, withOwn: far, withoutOwn: -far, ceiling: -far}

func (t *Table) now() int64 { return time.Duration(t.own.Now()).Microseconds() }

// judgeClocks uses the last known clocks of unreachable voters too, which tell which of two
// disagreeing nodes is wrong. Expiry relies on them only while no majority is reachable.
func (t *Table) judgeClocks(known, reachable []*peer, majority int) clocks {
	earliest := func(p *peer) int64 { return p.origin.earliest }
	c := clocks{
		majority: span{
			earliest: nthHighest(known, majority, -far, earliest),
			latest:   -nthHighest(known, majority, -far, func(p *peer) int64 { return -p.origin.latest }),
		},
		tolerance: t.limit, skewed: t.Skewed(),
	}
	if c.skewed { // a clock that is just at the limit must not change the leader again and again
		c.tolerance /= 2
	}
	if 1+len(reachable) >= majority {
		c.skewed = t.correction(&c) != 0
	} else {
		reachable = known
	}
	c.withOwn = nthHighest(reachable, min(majority-1, len(reachable)), far, earliest)
	c.withoutOwn = nthHighest(reachable, majority, -far, earliest)
	c.ceiling = nthHighest(known, max(len(known)+2-majority, 1), -far, earliest)
	return c
}

// nthHighest returns the nth highest value of the peers, counting from 1, or else none.
func nthHighest(peers []*peer, n int, none int64, value func(*peer) int64) int64 {
	if n < 1 || n > len(peers) {
		return none
	}
	values := make([]int64, len(peers))
	for i, p := range peers {
		values[i] = value(p)
	}
	slices.Sort(values)
	return values[len(values)-n]
}

// read returns this node's wall time, and the span of its origin. A pause between the readings
// widens the span.
func (t *Table) read() (time.Time, span) {
	before, wall, after := t.now(), t.own.Wall(), t.now()
	return wall, span{wall.UnixMicro() - after, wall.UnixMicro() - before}
}

func (s span) plus(micros int64) span { return span{s.earliest + micros, s.latest + micros} }

// distance returns how far s is ahead of other at least, or 0 if that is within a tolerance.
func (s span) distance(other span, tolerance int64) time.Duration {
	const longest = int64(250 * 365 * 24 * time.Hour / time.Microsecond) // fits a Duration
	switch {
	case s.earliest-other.latest > tolerance:
		return time.Duration(min(s.earliest-other.latest, longest)) * time.Microsecond
	case other.earliest-s.latest > tolerance:
		return -time.Duration(min(other.earliest-s.latest, longest)) * time.Microsecond
	}
	return 0
}

// correction returns what must be added to this node's wall time.
func (t *Table) correction(c *clocks) time.Duration {
	_, own := t.read()
	return c.majority.distance(own, c.tolerance)
}

// offset returns how far the clock of this or a reachable node is ahead of the time that this node
// uses, or 0 if that is within the limit. The lock is held.
func (t *Table) offset(name string) time.Duration {
	v := t.verdict.Load()
	_, own := t.read()
	correction := v.majority.distance(own, v.tolerance)
	if name == t.name && v.skewed {
		return -correction
	} else if name == t.name {
		return 0
	}
	return t.peers[name].origin.distance(own.plus(correction.Microseconds()), t.limit)
}

// Skewed reports whether this node's clock is further than the limit from those of a majority.
func (t *Table) Skewed() bool { return t.verdict.Load().skewed }

// Clock returns the clock for this node's broker. Its wall time is the majority's while the node's
// own is further than the limit from that (CL-21), and it implements clock.Agreed.
func (t *Table) Clock() clock.Clock { return agreedClock{t.own, t} }

type agreedClock struct {
	clock.Clock
	table *Table
}

func (c agreedClock) Wall() time.Time {
	v := c.table.verdict.Load()
	wall, own := c.table.read()
	return wall.Add(v.majority.distance(own, v.tolerance))
}

// Ahead returns how much later the present may be, because too few nodes share this one's time (CL-22).
func (c agreedClock) Ahead() time.Duration {
	v := c.table.verdict.Load()
	_, own := c.table.read()
	correction := v.majority.distance(own, v.tolerance).Microseconds()
	return span{v.ceiling, far}.distance(own.plus(correction), c.table.limit)
}

// longestDelay is the most by which a late report can set back what is known of a peer's clock.
const longestDelay = 2 * bounds.ClusterLinkSilenceMs * 1000

// Reached returns the latest wall time that a majority has reached (CL-22). It stands still, and
// does not go back, when a report is late, so a key that has expired does not return.
func (c agreedClock) Reached() time.Time {
	t, v := c.table, c.table.verdict.Load()
	now, own := t.now(), t.own.Wall().UnixMicro()
	reached := min(max(own, now+v.withoutOwn), now+v.withOwn)
	for {
		before := t.reached.Load()
		if reached <= before && before-reached < longestDelay {
			return time.UnixMicro(before)
		}
		if t.reached.CompareAndSwap(before, reached) {
			return time.UnixMicro(reached)
		}
	}
}
