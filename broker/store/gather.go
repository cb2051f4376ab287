package store

import "time"

const (
	// Only an fsync that took gatherSlowSync and answered gatherWriters, or more, is followed by a wait. A trial
	// needs a whole period of such fsyncs, because a busy core makes many look slow on a fast disk.
	gatherSlowSync = 750 * time.Microsecond
	gatherWriters  = 8
	// A wait lasts at most as long as that fsync, plus gatherEach for each writer, up to gatherWaitMax.
	gatherEach    = 60 * time.Microsecond
	gatherWaitMax = 8 * time.Millisecond

	gatherPeriod     = 32   // fsyncs over which a rate is measured
	gatherPeriodsMax = 16   // with waits, before the rate without them is measured again
	gatherGain       = 1.02 // the least ratio of the two rates
	gatherMisses     = 2    // end the waits at once, if they are also a quarter of the fsyncs
	gatherBackoff    = 8    // by which each failed trial multiplies the periods until the next,
	gatherBackoffMax = 64   // up to so many
)

// gatherer decides whether the next fsync waits for the writers that the last one has answered.
//
// Clients that write again at once split into two groups on a slow disk: the first to return starts
// an fsync almost alone, and the others wait for that one and their own. Waiting for them makes one
// fsync do. But it only delays writes that come regardless of replies, and it leaves a slow client
// idle during the fsync. So waits are tried, and go on only while they raise the rate and seldom miss.
// A wait misses if the writers do not return in time, or if changes keep coming during its fsync.
//
// It uses real time, because the store's clock may be a test's, which does not move with the disk.
type gatherer struct {
	expected int // changes that end the present wait, or 0. It belongs to the store's lock.

	// The rest belongs to the flusher. These describe the last group:
	took     time.Duration // its fsync; 0 without one
	writers  int           // that waited for the fsync
	gathered bool          // a wait for it ended in time

	trying     bool
	sample     gatherSample // of the whole trial, or else of the present period
	plainRate  float64      // of the last period without waits,
	plainGroup int          // and its writers per fsync
	backoff    int          // periods between two trials
	rest       int          // periods until the next one
}

type gatherSample struct {
	began                  time.Time
	syncs, writers, misses int
	fast                   bool // an fsync took less than gatherSlowSync
}

// noteAnswered counts the writers of a group that have waited for its fsync.
func (g *gatherer) noteAnswered(group []Change) {
	g.writers = 0
	for i := range group {
		if group[i].Within == 0 && len(group[i].Batch) > 0 {
			g.writers++
		}
	}
}

// gather waits for the writers that were just answered, if that is likely to pay. The lock is held.
func (s *Store) gather() {
	g := &s.gatherer
	wait := g.plan(s.prompt())
	g.took, g.gathered = 0, false
	if wait == 0 {
		return
	}
	overdue := false
	timer := time.AfterFunc(wait, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		overdue = true
		s.work.Signal()
	})
	defer timer.Stop()
	g.expected = s.prompt() + g.writers
	for s.prompt() < g.expected && !overdue && !s.ending {
		s.work.Wait()
	}
	g.gathered, g.expected = s.prompt() >= g.expected, 0
	if !g.gathered {
		g.sample.misses++
	}
}

// plan returns how long to wait for the last group's writers. The pending changes came during its fsync.
func (g *gatherer) plan(pending int) time.Duration {
	if g.took == 0 {
		return 0
	}
	g.sample.syncs++
	g.sample.writers += g.writers
	g.sample.fast = g.sample.fast || g.took < gatherSlowSync
	if g.gathered && pending > g.plainGroup/4 {
		g.sample.misses++
	}
	worthwhile := g.took >= gatherSlowSync && g.writers >= gatherWriters
	switch {
	case g.sample.misses >= max(gatherMisses, g.sample.syncs/4):
		g.backOff()
	case g.sample.syncs%gatherPeriod != 0:
	case g.trying:
		g.reviewTrial()
	default:
		g.plainRate, g.plainGroup = g.rate(), g.sample.writers/gatherPeriod
		g.rest = max(g.rest-1, 0)
		g.begin(g.rest == 0 && !g.sample.fast && g.plainGroup >= gatherWriters/2)
	}
	if !g.trying || !worthwhile {
		return 0
	}
	return min(g.took+time.Duration(g.writers)*gatherEach, gatherWaitMax)
}

// reviewTrial follows each period with waits.
func (g *gatherer) reviewTrial() {
	if g.rate() < gatherGain*g.plainRate {
		g.backOff()
		return
	}
	g.backoff /= gatherBackoff
	if g.sample.syncs == gatherPeriodsMax*gatherPeriod {
		g.begin(false)
	}
}

func (g *gatherer) backOff() {
	g.backoff = min(max(gatherBackoff*g.backoff, 1), gatherBackoffMax)
	g.rest = g.backoff
	g.begin(false)
}

func (g *gatherer) begin(trying bool) {
	g.trying, g.sample = trying, gatherSample{began: time.Now()}
}

// rate returns the sample's writers per second.
func (g *gatherer) rate() float64 {
	return float64(g.sample.writers) / time.Since(g.sample.began).Seconds()
}
