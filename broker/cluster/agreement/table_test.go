package agreement

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
)

var noon = time.Date(2030, 5, 1, 12, 0, 0, 0, time.UTC)

// nodes are the tables of one cluster's voters, with a true time that passes for all.
type nodes struct {
	names  []string
	tables map[string]*Table
	clocks map[string]*clock.Manual
	truth  time.Time
}

// newNodes returns nodes a, b and so on, whose wall clocks are ahead by the offsets.
func newNodes(offsets ...time.Duration) *nodes {
	c := &nodes{tables: map[string]*Table{}, clocks: map[string]*clock.Manual{}, truth: noon}
	for i, offset := range offsets {
		name := string(rune('a' + i))
		own := clock.NewManual(noon)
		own.Advance(time.Duration(i) * time.Hour) // monotonic clocks are unrelated
		own.SetWall(noon.Add(offset))
		c.names, c.clocks[name], c.tables[name] = append(c.names, name), own, NewTable(name, own, time.Second, nil)
	}
	return c
}

func (c *nodes) pass(d time.Duration) {
	c.truth = c.truth.Add(d)
	for _, own := range c.clocks {
		own.Advance(d)
	}
}

// talk lets some nodes exchange two rounds of reports, each of which takes a while.
func (c *nodes) talk(delay time.Duration, names ...string) {
	for range 2 {
		reports := map[string]Report{}
		for _, name := range names {
			others := slices.DeleteFunc(slices.Clone(names), func(other string) bool { return other == name })
			c.tables[name].Observe(c.names, others)
			reports[name] = c.tables[name].Report()
		}
		c.pass(delay)
		for _, to := range names {
			for from, report := range reports {
				if from != to {
					c.tables[to].Hear(from, report)
				}
			}
		}
	}
}

// times returns how far a node's wall time and its expiry time are ahead of the truth.
func (c *nodes) times(name string) (wall, expiry time.Duration) {
	agreed := c.tables[name].Clock()
	return agreed.Wall().Sub(c.truth), clock.Reached(agreed, agreed.Wall()).Sub(c.truth)
}

func TestTimesOfTheFirstNode(t *testing.T) {
	const h, ms = time.Hour, time.Millisecond
	for name, test := range map[string]struct {
		offsets      []time.Duration
		running      int
		wall, expiry time.Duration
		skewed       bool
	}{
		"all agree":                     {[]time.Duration{0, 0, 0}, 3, 0, 0, false},
		"ahead":                         {[]time.Duration{2 * h, 0, 0}, 3, 0, 0, true},
		"behind":                        {[]time.Duration{-2 * h, 0, 0}, 3, 0, 0, true},
		"ahead within the limit":        {[]time.Duration{900 * ms, 0, 0}, 3, 900 * ms, 0, false},
		"behind within the limit":       {[]time.Duration{-900 * ms, 0, 0}, 3, -900 * ms, -900 * ms, false},
		"another is ahead":              {[]time.Duration{0, 2 * h, 0}, 3, 0, 0, false},
		"another is behind":             {[]time.Duration{0, -2 * h, 0}, 3, 0, 0, false},
		"between two wrong ones":        {[]time.Duration{0, -2 * h, 2 * h}, 3, 0, 0, false},
		"the later of two":              {[]time.Duration{2 * h, 0, 0}, 2, 2 * h, 0, false},
		"the earlier of two":            {[]time.Duration{0, 2 * h, 0}, 2, 0, 0, false},
		"one of two wrong ones in five": {[]time.Duration{2 * h, 2 * h, 0, 0, 0}, 5, 0, 0, true},
		"the latest of three in five":   {[]time.Duration{2 * h, 2 * h, 0, 0, 0}, 3, 2 * h, 0, false},
	} {
		c := newNodes(test.offsets...)
		c.talk(0, c.names[:test.running]...)
		c.pass(time.Minute)
		if wall, expiry := c.times("a"); wall != test.wall || expiry != test.expiry || c.tables["a"].Skewed() != test.skewed {
			t.Errorf("%s: wall %v, expiry %v, skewed %t", name, wall, expiry, c.tables["a"].Skewed())
		}
	}
}

func TestOwnStepIsCorrectedBeforeAnyReport(t *testing.T) {
	c := newNodes(0, 0, 0)
	c.talk(0, c.names...)
	c.clocks["a"].SetWall(c.truth.Add(2 * time.Hour))
	if wall, expiry := c.times("a"); wall != 0 || expiry != 0 {
		t.Errorf("wall %v, expiry %v", wall, expiry)
	}
}

func TestUnreachableVoterTellsWhichOfTwoIsWrong(t *testing.T) {
	c := newNodes(-2*time.Hour, 0, 0)
	c.talk(0, c.names...)
	c.talk(0, "a", "b")
	if wall, expiry := c.times("a"); wall != 0 || expiry != -2*time.Hour || !c.tables["a"].Skewed() || c.tables["b"].Skewed() {
		t.Errorf("wall %v, expiry %v, skewed %t and %t", wall, expiry, c.tables["a"].Skewed(), c.tables["b"].Skewed())
	}
}

func TestSlowLinksAreNoWrongClock(t *testing.T) {
	c := newNodes(0, 0, 0)
	c.talk(0, c.names...)
	_, before := c.times("a")
	was := c.truth.Add(before)
	c.talk(0, c.names...)
	late := map[string]Report{"b": c.tables["b"].Report(), "c": c.tables["c"].Report()}
	c.pass(3 * time.Second)
	_, expiry := c.times("a")
	for name, report := range late {
		c.tables["a"].Hear(name, report)
	}
	if _, after := c.times("a"); after != expiry || !c.truth.Add(after).After(was) {
		t.Errorf("late reports moved the expiry time from %v to %v", expiry, after)
	}
	c.talk(3*time.Second, c.names...)
	for name, table := range c.tables {
		if wall, _ := c.times(name); wall != 0 || table.Skewed() || len(table.Differences()) > 0 {
			t.Errorf("%s: wall %v, skewed %t, %v", name, wall, table.Skewed(), table.Differences())
		}
	}
}

func TestClockAtTheLimitStaysSkewed(t *testing.T) {
	c := newNodes(0, 0, 0)
	for _, step := range []struct {
		offset time.Duration
		skewed bool
	}{{990, false}, {1010, true}, {990, true}, {490, false}} {
		c.clocks["a"].SetWall(c.truth.Add(step.offset * time.Millisecond))
		if c.talk(0, c.names...); c.tables["a"].Skewed() != step.skewed {
			t.Errorf("at %d ms skewed is not %t", step.offset, step.skewed)
		}
	}
}

func TestLifetimesCountFromTheLaterOfTwoClocks(t *testing.T) {
	const h = time.Hour
	for _, test := range []struct {
		offsets []time.Duration
		running int
		want    time.Duration
	}{
		{[]time.Duration{-2 * h, 0, 0}, 2, 0},
		{[]time.Duration{0, -2 * h, 0}, 2, 0},
		{[]time.Duration{0, 900 * time.Millisecond, 0}, 2, 0},
		{[]time.Duration{-2 * h, 0, 0}, 3, 0},
		{[]time.Duration{2 * h, 0, 0}, 3, 0},
		{[]time.Duration{0, 2 * h, 0}, 3, 0},
		{[]time.Duration{0, 2 * h, 0}, 2, 2 * h},
	} {
		c := newNodes(test.offsets...)
		c.talk(0, c.names[:test.running]...)
		agreed := c.tables["a"].Clock()
		if got := clock.Latest(agreed, agreed.Wall()).Sub(c.truth); got != test.want {
			t.Errorf("%v with %d running: %v, want %v", test.offsets, test.running, got, test.want)
		}
	}
}

func TestEveryNodeNamesTheSameDifferences(t *testing.T) {
	c := newNodes(0, 0, -time.Hour)
	c.tables["a"].Configure(Digests{retentionKey: "1", "limits/queue_key_ms": "1", "limits/\nforged": "1"})
	c.tables["b"].Configure(Digests{retentionKey: "2", "quotas/storage_quota": "1"})
	c.tables["c"].Configure(Digests{retentionKey: "2"})
	c.talk(0, c.names...)
	const want = "[{a limits queue_key_ms 0s} {a retention stream_retention 0s} {b quotas storage_quota 0s} {c clock wall_clock -1h0m0s}]"
	for name, table := range c.tables {
		if got := fmt.Sprint(table.Differences()); got != want || table.Outvoted() != (name == "a") {
			t.Errorf("%s: outvoted %t, %s", name, table.Outvoted(), got)
		}
	}
}

func TestAbsurdReportOfOneNodeChangesNoTime(t *testing.T) {
	for _, absurd := range []int64{math.MinInt64, math.MaxInt64} {
		c := newNodes(0, 0, 0)
		c.talk(0, c.names...)
		a := c.tables["a"]
		a.Hear("c", Report{Process: 1, Wall: absurd, Sent: absurd, Echoes: map[uint64]int64{a.process: absurd}})
		if wall, expiry := c.times("a"); wall != 0 || expiry != 0 || len(a.Differences()) != 1 {
			t.Errorf("%d: wall %v, expiry %v, %v", absurd, wall, expiry, a.Differences())
		}
	}
}

//
func TestIndexBudgetIsTheLeastOfTheVotersThatHaveOne(t *testing.T) {
	c := newNodes(0, 0, 0)
	c.tables["a"].SetIndexBudget(800)
	c.tables["b"].SetIndexBudget(200)
	for _, reachable := range [][]string{{"a", "b", "c"}, {"a", "c"}} {
		c.talk(time.Millisecond, reachable...)
		for _, name := range reachable {
			if got := c.tables[name].IndexBudget(); got != 200 {
				t.Errorf("among %v, node %s has a budget of %d", reachable, name, got)
			}
		}
	}
}
