package backlog

import (
	"math"

	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// A completion supersedes the older dead letters with its unique key. A key may have any number of them, so
// the completion marks only the newest. If there are more, that one also gets the mark supersedes_older, which moves on
// with each slice of a chore. The rows therefore say at any time what is left to do.

// Supersede adds the marks for a job's completion to its batch.
func (b *Backlog) Supersede(batch *store.Batch, completed *Job) {
	x := completed.Extras()
	if x.Unique != "" && completed.Queue.chains.deadWithKeys != nil {
		b.supersedeBefore(batch, completed, x.Group, 1)
	}
}

// SupersedeSlice adds the next marks of that chore to a batch, and returns how many dead letters it has changed.
func (b *Backlog) SupersedeSlice(batch *store.Batch) (changed int) {
	j := b.corrections.takeSuperseding()
	changed = b.supersedeBefore(batch, j, j.Extras().Stored().CompletedGroup, bounds.StorageSliceMax)
	if j.markable() {
		b.markDead(batch, j, func(s *wire.QueueStoredJob) { s.SupersedesOlder = false })
	}
	return changed + 1
}

// supersedeBefore marks the newest dead letters that have a job's unique key and are older, at most limit.
func (b *Backlog) supersedeBefore(batch *store.Batch, newer *Job, completedGroup string, limit int) (marked int) {
	key, more := newer.Extras().Unique, false
	var older []*Job
	newer.Queue.chains.deadWithKeys.Descend(deadLetter{name: key, id: newer.ID - 1}, func(x deadLetter) bool {
		if x.name != key {
			return false
		}
		more = len(older) == limit
		if !more && x.job.markable() {
			older = append(older, x.job)
		}
		return !more
	})
	for i, j := range older {
		b.markDead(batch, j, func(s *wire.QueueStoredJob) {
			s.Superseded, s.CompletedGroup, s.SupersedesOlder = true, completedGroup, more && i == len(older)-1
			s.EndsDescendants = s.Corrected
		})
	}
	return len(older)
}

// markable reports whether the job is a dead letter that is not being requeued or removed.
func (j *Job) markable() bool { return j.state == Dead && !j.reviving && !j.erased }

func (b *Backlog) markDead(batch *store.Batch, j *Job, change func(*wire.QueueStoredJob)) {
	b.move(j, Dead, j.Marked(change))
	j.Save(batch, Dead, j.Details)
}

// Root returns the job's first ancestor that is still in its queue, or else the job. Only the root of a flow can have a
// unique key.
func (j *Job) Root() *Job {
	if step, isChild := j.Extras().Parent.Step(); isChild {
		if parent := j.Queue.backlog.Queue(step.Path).Find(step.ID); parent != nil {
			return parent.Root()
		}
	}
	return j
}

// Correction returns the newest job, unfinished or dead, that has taken the unique key of a dead letter, or nil.
func (j *Job) Correction() *Job {
	if key := j.Extras().Unique; j.state == Dead && key != "" {
		if newest := j.Queue.FindUnique(key); newest != nil && newest.ID > j.ID {
			return newest
		}
	}
	return nil
}

// Superseded reports whether the job is a dead letter, and a newer job with its unique key has completed. A dead
// descendant is superseded with its root.
func (j *Job) Superseded() (superseded bool) {
	if j.state != Dead {
		return false
	}
	j = j.Root()
	key := j.Extras().Unique
	if j.state != Dead || key == "" {
		return false
	}
	if j.Extras().Stored().Superseded {
		return true
	}
	last := deadLetter{name: key, class: supersedesOlder, id: math.MaxUint64}
	j.Queue.chains.deadWithKeys.Descend(last, func(x deadLetter) bool {
		superseded = x.name == key && x.class == supersedesOlder && x.id > j.ID
		return false
	})
	return superseded
}
