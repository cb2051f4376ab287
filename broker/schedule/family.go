package schedule

import (
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/metrics"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// change replaces the definition of a route, with nil for CANCEL.
type change struct{ *definition }

// family has the definitions of one family. It belongs to the lock of its mailbox.
type family struct {
	domain.Base
	metrics      *metrics.Schedule
	queues       *queue.Domain              // its family lock is taken after this one, never before
	definitions  *domain.Table[*definition] // as they are flushed (ST-04)
	accepted     map[string]*change         // the last of a path that is not flushed
	count, bytes int64                      // with those
	intervals    int64                      // how many of count belong to the seconds

	lookAt clock.Instant // at the wall clock
	steps  uint64        // large clock steps that the family has handled
	paused bool          // after such a step, definitions with a queue wait

	minutes, seconds cadence
	receiver         uint64 // of the last single occurrence

	warnedFull, warnedMissed second           // the minutes in which these warnings were last logged
	unlogged                 map[string]int64 // misses of the seconds, by reason
}

func newFamily(m *metrics.Schedule, queues *queue.Domain) *family {
	all := domain.NewTable[*definition]()
	return &family{
		metrics: m, queues: queues, definitions: all, accepted: map[string]*change{}, unlogged: map[string]int64{},
		minutes: cadence{tick: minute, table: all},
		seconds: cadence{tick: 1, claimName: secondsClaim, table: domain.NewTable[*definition]()},
	}
}

// latest returns the definition of a path after all accepted changes, or nil.
func (f *family) latest(path string) *definition {
	if c := f.accepted[path]; c != nil {
		return c.definition
	}
	def, _ := f.definitions.Get(path)
	return def
}

// store makes the changes, all or none, and sends the reply after their flush.
func (f *family) store(s peer.Session, call peer.Call, changes map[string]*change, reply func() []byte) {
	count, bytes, intervals := f.count, f.bytes, f.intervals
	for path, c := range changes {
		old := f.latest(path)
		intervals += c.intervals() - old.intervals()
		bytes += c.charge() - old.charge()
		if old != nil {
			count--
		}
		if c.definition != nil {
			count++
		}
	}
	// Beyond a limit that was lowered, changes that need no more room go on.
	if count > max(f.count, f.Limits.SchedulesPerFamilyMax) || bytes > max(f.bytes, f.Limits.ScheduleFamilyBytesMax) {
		f.ReplyError(s, call, wire.CodeScheduleLimit, "schedules_per_family_max or schedule_family_bytes_max is reached")
		return
	}
	if intervals > max(f.intervals, f.Limits.ScheduleIntervalsPerFamilyMax) {
		f.ReplyError(s, call, wire.CodeScheduleLimit,
			"schedule_intervals_per_family_max is reached; an interval of whole minutes does not count for it")
		return
	}
	f.count, f.bytes, f.intervals = count, bytes, intervals
	var batch store.Batch
	present := f.look()
	for path, c := range changes {
		f.accept(&batch, path, c, present)
	}
	request := f.Hold(s, call)
	f.Submit(batch, 0, func() {
		for path, c := range changes {
			if f.accepted[path] == c {
				delete(f.accepted, path)
			}
			f.install(path, c.definition)
		}
		request.Reply(reply())
	})
}

// accept adds the rows of one change to a batch.
func (f *family) accept(batch *store.Batch, path string, c *change, present second) {
	key, old := store.Schedules.Key(f.Number, path, nil), f.latest(path)
	f.accepted[path] = c
	if c.definition != nil {
		f.takeOver(c.definition, old, present)
		batch.Set(key, domain.Encode(&c.ScheduleEntry))
	} else if old != nil {
		batch.Delete(key)
	}
	if c.hasQueue() {
		c.saveTarget(batch, f.Number)
	} else if old.hasQueue() {
		batch.Delete(store.ScheduleTargets.Key(f.Number, path, nil))
	}
	if c.hasOptions() {
		batch.Set(store.ScheduleOptions.Key(f.Number, path, nil), c.target.options.encode())
	} else if old.hasOptions() {
		batch.Delete(store.ScheduleOptions.Key(f.Number, path, nil))
	}
}

// takeOver sets where the jobs of a definition begin. With the same times as the one that it replaces it continues
// there. Otherwise it begins after the present time, and what the old one still owed counts as missed (H-15).
func (f *family) takeOver(def, old *definition, present second) {
	claimed, after, missed := present, present, int64(0)
	switch {
	case !old.hasQueue():
	case def.hasQueue() && def.when == old.when:
		claimed, after = old.target.claimed, old.target.after
	default:
		missed = old.when.Count(old.target.after.start(), present.start())
		after = max(old.target.after, present)
		claimed = after
	}
	f.metrics.MissedTotal.Add(float64(missed))
	f.logMissed(missed, "replaced")
	if !def.hasQueue() {
		return
	}
	def.target.claimed, def.target.after = claimed.floor(def.tick()), after.floor(def.tick())
	if old.hasQueue() {
		def.misses = old.misses + uint64(missed)
	}
}

// install puts a flushed definition in force, or removes one if def is nil. A live one fires from the next tick on,
// but loses no occurrence if it replaces another with the same times.
func (f *family) install(path string, def *definition) {
	old, _ := f.definitions.Get(path)
	if old != nil {
		f.remove(old)
	}
	if def == nil {
		return
	}
	present := f.look().floor(def.tick())
	def.since = present
	f.add(def)
	if def.hasQueue() && def.target.after < present { // this tick's pass may be beyond it
		f.cadenceOf(def).retryAt = 0
	}
	if old == nil {
		return
	}
	def.last, def.receiver = max(def.last, old.last), old.receiver
	if !old.hasQueue() && !def.hasQueue() {
		def.misses = old.misses
		if old.when == def.when {
			def.since = old.since
		}
	}
}

// Due is part of domain.Family.
func (f *family) Due() clock.Instant {
	due := min(f.Base.Due(), f.workDue(&f.minutes), f.workDue(&f.seconds))
	if f.definitions.Len() > 0 || len(f.unlogged) > 0 {
		due = min(due, f.lookAt)
	}
	return due
}

// Serve is part of domain.DurableFamily.
func (f *family) Serve(now clock.Instant) {
	wall := f.readClock()
	f.lookAt = now.Add(lookEvery)
	if f.seconds.table.Len() > 0 || f.seconds.round != nil {
		f.serveCadence(&f.seconds, now, wall)
	}
	f.serveCadence(&f.minutes, now, wall)
	f.logSummedMisses(secondOf(wall))
}

// lookEvery is the longest time in which a step of the wall clock goes unnoticed.
const lookEvery = time.Second

// look returns the present time.
func (f *family) look() second { return secondOf(f.readClock()) }

// readClock returns the wall time. After a large step it forgets the ticks in the future, which a wrong clock has
// left behind (H-12).
func (f *family) readClock() time.Time {
	r := f.Steps.Look()
	if r.Steps == f.steps && f.minutes.served.farAheadOf(r.Wall) { // several small steps back
		f.Steps.Report(r.Wall.Sub(f.minutes.served.start()))
		r = f.Steps.Look()
	}
	f.paused = r.Paused
	if r.Steps != f.steps {
		f.steps = r.Steps
		f.continueFrom(secondOf(r.Wall))
	}
	return r.Wall
}

// continueFrom lets every definition fire again after a time. A claim stays in memory until the definition's next
// job, so that it counts again if the clock returns. The first pass after the pause corrects the stored one.
func (f *family) continueFrom(present second) {
	f.rewindServed(&f.minutes, present.floor(minute))
	if f.seconds.served != 0 { // or a tenant without schedules in seconds would get a row for them
		f.rewindServed(&f.seconds, present)
	}
	rewind := func(_ string, def *definition) bool {
		def.since = min(def.since, present)
		if def.tick() != minute { // its next round must not look back across the step
			def.since = present
		}
		if t := def.target; t != nil {
			t.after, t.counted = min(t.claimed, present.floor(def.tick())), 0
		}
		return true
	}
	f.definitions.Ascend("", rewind)
	for path, c := range f.accepted {
		if c.definition != nil {
			rewind(path, c.definition)
		}
	}
}

// Drop is part of domain.DurableFamily. A session has only registrations here.
func (f *family) Drop(uint64) {}
