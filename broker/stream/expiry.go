package stream

import (
	"sort"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
)

// horizon decides which records are expired at one moment (S-29). Its times are Unix milliseconds.
type horizon struct {
	expired uint64 // records that age from an earlier time are expired
	future  uint64 // a later time was written by a clock that was far ahead; 0 if none is
}

func unixMs(t time.Time) uint64 { return uint64(max(t.UnixMilli(), 0)) }

// retentionTime returns the time by which records expire, and the time beyond which a timestamp is wrong. During the
// pause after a large clock step, each is taken from the side of the step that removes less. In a cluster a majority
// has reached the first.
func (d *Domain) retentionTime() (now time.Time, future uint64) {
	r := d.Steps.Look()
	now, later := r.Wall, r.Former
	if later.Before(now) {
		now, later = later, now
	}
	return clock.Reached(d.Clock, now), max(unixMs(later.Add(bounds.ScheduleClaimAheadSecs*time.Second)), 1)
}

// rule returns the limits of a route: the stricter of the operator's and its own. It needs no
// family lock.
func (f *family) rule(r pattern.Route) Rule {
	rule, own := f.domain.rules.of(r), f.settings.of(r.Path())
	rule.tighten(own.age, own.bytes)
	return rule
}

// ruleInForce returns the rule of a route, which keeps everything while retention is paused.
func (f *family) ruleInForce(r pattern.Route) Rule {
	if len(f.domain.rules) == 0 && f.settings.empty() || f.domain.RetentionPaused() {
		return Rule{}
	}
	return f.rule(r)
}

// horizon returns the present horizon of a route. Without an age rule nothing is expired.
func (f *family) horizon(r pattern.Route) horizon {
	age := f.ruleInForce(r).Age
	if age == 0 {
		return horizon{}
	}
	now, future := f.domain.retentionTime()
	return horizon{expired: unixMs(now.Add(time.Millisecond - age)), future: future}
}

// agesFrom returns the time from which a record ages. One append under a clock that was far ahead raises agesFrom of
// all later records, so they age from their creation instead.
func (h horizon) agesFrom(rec record) uint64 {
	if ms := rec.agesFromMs(); h.future == 0 || ms <= h.future {
		return ms
	}
	return rec.createdMs()
}

// hides reports whether a record is expired.
func (h horizon) hides(rec record) bool { return h.agesFrom(rec) < h.expired }

// undated reports whether even the creation time of a record is wrong.
func (h horizon) undated(rec record) bool { return h.future > 0 && rec.createdMs() > h.future }

// nextDated finds a record after an undated one whose time is plausible. The records before it are at least as old,
// and expire with it. If there is none, it returns the end of the cut and the present time. It runs without the lock.
func (c *cut) nextDated(f *family, from uint64) (offset, agesFromMs uint64) {
	now, _ := f.domain.retentionTime()
	agesFromMs = unixMs(now)
	n := sort.Search(int(c.end-from), func(i int) bool {
		key := c.resource.key(f, from+uint64(i))
		rec, found, _ := f.record(key) // another cut may have removed it; a corrupt one has no time either
		if !found || c.horizon.undated(rec) {
			return false
		}
		agesFromMs = c.horizon.agesFrom(rec)
		return true
	})
	return from + uint64(n), agesFromMs
}
