package queue

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/history"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file tells others of a job's end: a late WAIT, the holder of a cancelled job, and the record
// of a cancelled job whose handler has completed all the same.

// noteEnding remembers how a job that is being removed has ended. A dead letter that is
// dropped had ended before.
func (f *family) noteEnding(j *backlog.Job, e *ending, stored, keepsResult bool) {
	if e.forget && j.State() == backlog.Dead {
		return
	}
	x := j.Extras()
	f.Endings.Add(j.Queue.Route.Path(), j.ID, history.Ending{
		Token: j.Token(), SentMs: uint64(j.SentMs()), FinishedMs: uint64(f.Clock.Wall().UnixMilli()),
		Attempts: j.Attempts, MaxAttempts: j.AttemptLimit(), Priority: j.Priority, State: e.state, Cause: cmp.Or(e.cause, j.Cause), Stored: stored,
		Fields: x.StoredRecord(), Dropped: e.result.Dropped, KeepsResult: keepsResult,
	}, x.Group, x.Unique, e.result.Value)
}

// recalls are the ids of cancelled jobs, by their holders.
type recalls map[uint64][]uint64

// add notes a job for the holder of its last reservation.
func (r recalls) add(j *backlog.Job) { r[j.Holder()] = append(r[j.Holder()], j.ID) }

// push tells the holders. One that is gone, has not asked or has no room learns of it from its
// next KEEP.
func (r recalls) push(f *family) {
	for holder, ids := range r {
		if w := f.Matcher.Workers()[holder]; w != nil && w.Session.Wants(wire.CapJobEndings) {
			w.Session.Relay(wire.TypeQueueRecall, domain.Encode(&wire.QueueRecall{MessageIds: ids}))
		}
	}
}

// completeLate notes a handler's success for a job that has left its queue, in case the job was
// cancelled. It copies the result, and reports whether a record may change.
func (f *family) completeLate(c history.LateCompletion) (amends bool) {
	amends = f.Records.Count(c.Path) > 0
	if e := f.Endings.Find(c.Path, c.ID); e != nil {
		if e.SentMs != c.SentMs || e.State != wire.QueueJobStateCancelled || e.Cause == rows.CleanedUp {
			return f.sweeper.Amending(c.ID) // by the request that this one repeats
		}
		f.Endings.Amend(e, &c)
		amends = e.Stored
	}
	if !amends {
		return false
	}
	c.Path, c.Result.Inline = strings.Clone(c.Path), bytes.Clone(c.Result.Inline)
	c.Hold, _ = f.holdValue(c.Result.Value) // which cannot fail, since the caller holds the file
	f.sweeper.Amend(c)
	return true
}

// completeLateByToken is completeLate for a COMPLETE, which names a reservation instead of the time
// of sending.
func (f *family) completeLateByToken(path string, id, token uint64) {
	if e := f.Endings.Find(path, id); e != nil && e.Token == token && token != 0 {
		f.completeLate(history.LateCompletion{Path: path, ID: id, SentMs: e.SentMs})
	}
}
