package history

import (
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// LateCompletion is a handler's success for a job that has left its queue. If that job was
// cancelled, its record is amended.
type LateCompletion struct {
	Path       string
	ID, SentMs uint64
	Result     rows.Result
	Hold       *store.Hold // of a large result, for Amend
	Rejected   bool        // it was part of a commit, none of which took effect
	NoRoom     bool        // for the result
}

// amendments are the late completions that are not stored yet. Each slice of them is a sweep, so
// that no other sweep deletes a record between its read and its write.
type amendments struct {
	queued []amendment
	byID   map[uint64]int // how many are queued or being written
}

// amendment is a late completion, or else a function that waits for the earlier ones.
type amendment struct {
	LateCompletion
	done func()
}

// Amend applies a late completion to its job's record, if there is one that says cancelled. It owns
// the result and its hold from now on.
func (s *Sweeper) Amend(c LateCompletion) {
	if s.late.byID == nil {
		s.late.byID = map[uint64]int{}
	}
	s.late.byID[c.ID]++
	s.late.queued = append(s.late.queued, amendment{LateCompletion: c})
	s.Schedule()
}

// Amending reports whether a job's record may be about to change.
func (s *Sweeper) Amending(id uint64) bool { return s.late.byID[id] > 0 }

// AfterAmendments calls done with the lock, once the amendments so far are durable.
func (s *Sweeper) AfterAmendments(done func()) {
	if len(s.late.byID) == 0 {
		done()
		return
	}
	s.late.queued = append(s.late.queued, amendment{done: done})
	s.Schedule()
}

// amendSlice starts to store the next slice of amendments. It reads after the writes so far, which
// may have the records.
func (s *Sweeper) amendSlice() {
	n := min(len(s.late.queued), bounds.StorageSliceMax)
	slice := s.late.queued[:n]
	s.running, s.late.queued = true, append([]amendment(nil), s.late.queued[n:]...)
	s.family.Submit(nil, 0, func() {
		s.family.Then(func() {
			s.family.Submit(s.rewrite(slice), 0, func() { s.endAmendments(slice) })
			for _, a := range slice {
				a.Hold.Release()
			}
		})
	})
}

// rewrite returns the writes of amendments. It reads without the lock.
func (s *Sweeper) rewrite(slice []amendment) (batch store.Batch) {
	f, completed := s.family, map[uint64]bool{}
	for _, a := range slice {
		if a.done != nil || completed[a.ID] {
			continue
		}
		key := store.QueueRecords.At(f.Number, a.Path, a.ID)
		value, _, _ := f.Store.Get(key) // a GET reports a record that cannot be read
		r, ok := rows.DecodeRecord(store.Split(key), value)
		if !ok || r.State != wire.QueueJobStateCancelled || r.SentAt != a.SentMs || r.Cause == rows.CleanedUp {
			continue
		}
		r.Expiry(f.Number, a.Path, len(value)).EraseRecord(&batch) // a mirror counts a record when it is set
		a.applyTo(r)
		r.Save(&batch, f.Number, a.Path)
		completed[a.ID] = !a.Rejected
	}
	return batch
}

// applyTo amends the record of a cancelled job.
func (c *LateCompletion) applyTo(r *rows.Record) {
	r.Cause, r.ReasonBytes = rows.CommitAfterCancel, 0
	if !c.Rejected {
		r.State, r.Cause = wire.QueueJobStateCompleted, rows.CompletedAfterCancel
		kept := c.Result.Storable(c.NoRoom)
		r.SetResult(kept.Value, kept.Dropped)
	}
}

// endAmendments follows the fsync of a slice.
func (s *Sweeper) endAmendments(slice []amendment) {
	for _, a := range slice {
		if a.done != nil {
			a.done()
			continue
		}
		s.late.byID[a.ID]--
		if s.late.byID[a.ID] == 0 {
			delete(s.late.byID, a.ID)
		}
	}
	s.running = false
	s.Schedule()
}
