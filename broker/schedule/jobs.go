package schedule

import (
	"errors"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// The headers of a job (H-16).
const (
	routeHeader = "fitz-schedule"
	dueHeader   = "fitz-due"
)

// retryEvery is how often definitions that wait for room in a queue or on the disk are tried again.
const retryEvery = time.Second

// pass is a walk that turns the occurrences of definitions with a queue into jobs. It writes one batch at a time.
type pass struct {
	cadence  *cadence
	from     string               // path
	writing  bool                 // the next slice waits for a batch
	full     map[string]bool      // paths of the queues that had no room; the pass does not try them again
	crowded  map[*definition]bool // those whose group had no room, likewise
	reason   string               // the limit that one of them has reached
	missed   int64
	overlaps int64 // occurrences whose job was a duplicate
}

// skips reports whether the pass has found no room for a definition's job.
func (p *pass) skips(def *definition) bool { return p.full[def.target.queue.Path()] || p.crowded[def] }

// lackedRoom reports whether that holds for any definition.
func (p *pass) lackedRoom() bool { return len(p.full)+len(p.crowded) > 0 }

// slice is the work of one batch.
type slice struct {
	steps []step
	more  bool // definitions follow
}

// step is what one definition adds to a batch.
type step struct {
	def    *definition
	missed int64    // occurrences that were just counted as missed
	due    []second // occurrences that are to get a job, oldest first
}

// passDue returns when serveJobs has work, apart from a new tick.
func (f *family) passDue(c *cadence) clock.Instant {
	switch {
	case c.withQueue == 0 || f.paused || c.pass != nil && c.pass.writing:
		return clock.Never
	case c.pass != nil:
		return 0
	}
	return c.retryAt
}

// serveJobs begins a pass in each new tick and for each retry, and starts its next slice.
func (f *family) serveJobs(c *cadence, now clock.Instant, present second) {
	if present != c.passed {
		c.passed, c.retryAt = present, 0
	}
	if f.passDue(c) > now {
		return
	}
	if c.pass == nil {
		c.pass, c.retryAt = &pass{cadence: c, full: map[string]bool{}, crowded: map[*definition]bool{}}, clock.Never
	}
	p := c.pass
	p.writing = true
	f.Then(func() { // Refusal may ask the file system
		noRoom := f.Store.Refusal(store.Adding) != ""
		f.Do(func() {
			if present := f.look().floor(c.tick); noRoom || f.paused {
				f.endPass(p, true)
			} else {
				f.write(p, f.collect(p, present))
			}
		})
	})
}

// collect finds the jobs and misses of the next definitions, within the limits of one batch.
func (f *family) collect(p *pass, present second) (s slice) {
	work, bytes := int64(0), 0
	hasRoom := func() bool { return work < bounds.StorageSliceMax && bytes < bounds.ScheduleJobsBytesMax }
	p.cadence.table.Ascend(p.from, func(path string, _ *definition) bool {
		p.from, s.more = path, !hasRoom()
		if s.more {
			return false
		}
		work++
		def := f.latest(path) // a row written for the flushed one would undo an accepted DEFINE or CANCEL
		if !def.hasQueue() || def.tick() != p.cadence.tick {
			return true
		}
		t, st := def.target, step{def: def}
		if t.counted != present {
			work += int64(max(present-t.after, 0) / (24 * 60 * minute)) // counting takes a step a day
			st.missed = def.applyPolicy(present, f.Limits.ScheduleCatchUpMax)
			work += min(st.missed, 1) * t.owed // finding the oldest of them
		}
		for at := t.after; int64(len(st.due)) < t.owed && !p.skips(def); {
			if len(st.due) > 0 && !hasRoom() { // the next slice continues with this definition
				s.more = true
				break
			}
			at = secondOf(def.when.Next(at.start()))
			st.due = append(st.due, at)
			work, bytes = work+1, bytes+def.size()
		}
		if st.missed > 0 || len(st.due) > 0 || t.storedIsWrong() {
			s.steps = append(s.steps, st)
		}
		return !s.more
	})
	return s
}

// applyPolicy decides which of the occurrences up to the present tick are owed a job. It claims the earlier ones as
// missed, and returns their number (H-17).
func (d *definition) applyPolicy(present second, catchUpMax int64) (missed int64) {
	t := d.target
	due := d.when.Count(t.after.start(), present.start())
	t.counted, t.owed = present, min(due, 1)
	switch {
	case due == 0:
		t.after = max(t.after, present)
	case t.missed == wire.ScheduleMissedPolicyAll:
		t.owed = min(due, catchUpMax)
	case t.missed == wire.ScheduleMissedPolicySkip && d.when.Count((present-minute).start(), present.start()) == 0:
		t.owed = 0
	}
	if missed = due - t.owed; missed > 0 {
		t.after = present
		for range t.owed {
			t.after = secondOf(d.when.Latest(t.after.start())) - d.tick()
		}
		t.claimed = t.after
		d.misses += uint64(missed)
	}
	return missed
}

// write submits the jobs of a slice and their claims as one batch, so that a crash keeps both or neither (H-16).
func (f *family) write(p *pass, s slice) {
	var jobs, missed, overlaps int64
	done := func() {
		f.metrics.OccurrencesTotal.Add(float64(jobs))
		f.metrics.MissedTotal.Add(float64(missed + overlaps))
		p.writing, p.missed, p.overlaps = false, p.missed+missed, p.overlaps+overlaps
		if !s.more {
			f.endPass(p, p.lackedRoom())
		}
	}
	var batch store.Batch
	f.queues.Stage(f.Number, func(staging *queue.Staging) {
		for _, st := range s.steps {
			added, duplicates := st.addJobs(p, staging, &batch)
			if added+duplicates+st.missed > 0 || st.def.target.storedIsWrong() {
				st.def.saveTarget(&batch, f.Number)
			}
			jobs, missed, overlaps = jobs+added, missed+st.missed, overlaps+duplicates
		}
		if len(batch) > 0 {
			f.Submit(batch, 0, func() {
				staging.Publish()
				done()
			})
		}
	})
	if len(batch) == 0 {
		done()
	}
}

// addJobs adds the jobs of a step to a batch until its queue or group is full, and claims their occurrences.
// One whose job is a duplicate counts as missed (H-21).
func (st step) addJobs(p *pass, staging *queue.Staging, batch *store.Batch) (added, duplicates int64) {
	def, t := st.def, st.def.target
	for _, due := range st.due {
		if p.skips(def) {
			break
		}
		stored, err := staging.Add(batch, t.queue, def.job(due))
		if errors.Is(err, queue.ErrGroupFull) {
			p.crowded[def], p.reason = true, err.Error()
			break
		}
		if err != nil {
			p.full[t.queue.Path()], p.reason = true, err.Error()
			break
		}
		t.claimed, t.after = due, due
		t.owed--
		if stored {
			def.last = due
			added++
		} else {
			def.misses++
			duplicates++
		}
	}
	return added, duplicates
}

// job returns the message of an occurrence.
func (d *definition) job(due second) queue.Job {
	job, err := queue.NewJob(d.target.queue, d.target.options.entry(d.Payload, []wire.QueueHeader{
		{Key: dueHeader, Value: due.start().Format(time.RFC3339)}, {Key: routeHeader, Value: d.Route},
	}))
	if err != nil {
		panic("schedule: a definition within schedule_entry_bytes_max does not fit a message: " + err.Error())
	}
	job.SetSchedule(d.Route)
	return job
}

// endPass logs what a pass could not do. With retry another one follows soon.
func (f *family) endPass(p *pass, retry bool) {
	c := p.cadence
	c.pass = nil
	if retry {
		c.retryAt = min(c.retryAt, f.Clock.Now().Add(retryEvery))
	}
	f.reportMissed(c, p.missed, "no_job")
	f.reportMissed(c, p.overlaps, "overlap")
	if p.lackedRoom() && f.warnedFull != f.minutes.passed {
		f.warnedFull = f.minutes.passed
		f.Log.Warn("schedules wait for a full queue", "family", f.Number, "queues", len(p.full), "reason", p.reason,
			"in_full_groups", len(p.crowded))
	}
}
