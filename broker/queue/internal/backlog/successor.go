package backlog

import (
	"cmp"

	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// HasSuccessor reports whether a newer job has replaced this one while it was reserved or
// overtaken. That job may have been cancelled since.
func (j *Job) HasSuccessor() bool { return !j.erased && j.Replaced() || j.successor() != nil }

// successor returns the unfinished job that has replaced this one, or nil.
func (j *Job) successor() *Job {
	if j.Extras().Unique == "" || j.erased {
		return nil
	}
	if owners := j.Queue.Owners(j.Extras().Unique); len(owners) > 1 && owners[0] == j {
		return owners[len(owners)-1]
	}
	return nil
}

// Replaced reports whether the job has the mark of SetReplaced.
func (j *Job) Replaced() bool { return j.Extras().HasStored() && j.Extras().Stored().Replaced }

// SetReplaced sets or removes the mark of a reserved or overtaken job that has been replaced, and adds that to a batch.
func (j *Job) SetReplaced(batch *store.Batch, replaced bool) {
	if j.Replaced() == replaced {
		return
	}
	j.SetDetails(batch, j.Marked(func(s *wire.QueueStoredJob) { s.Replaced = replaced }))
}

// SetDetails gives a reserved or waiting job details that change none of its places, and adds that to a batch.
func (j *Job) SetDetails(batch *store.Batch, d *rows.Details) {
	j.Details = d
	if j.kept {
		j.Save(batch, Reserved, j.Details)
	} else {
		j.saveWaiting(batch)
	}
}

// Original returns the job that makes a send with a unique key a duplicate, or nil. A replaced job never does: it is
// not retried, so the send could be lost with it.
func (q *Queue) Original(uniqueKey string) *Job {
	if owners := q.Owners(uniqueKey); len(owners) > 0 && !owners[len(owners)-1].Replaced() {
		return owners[len(owners)-1]
	}
	return nil
}

// noteStart records for Overtaken how far the group of a job that has just been reserved has come.
func (j *Job) noteStart() {
	if name := j.Extras().Group; name != "" {
		group := j.Queue.chains.groups[name]
		group.startedMs = max(group.startedMs, min(j.DueMs, j.JoinMs()))
	}
}

// Overtaken reports whether a replacement still waits for its first delivery, although its group has
// started a job that was due queue_overtaken_ms after its key began to wait. Each replacement joins the end
// of the group, so such a key may never run unless one of its jobs is left in place.
func (j *Job) Overtaken() bool {
	name, sinceMs := j.Extras().Group, j.FirstDueMs()
	if name == "" || j.state != Ready && j.state != Blocked || j.token != 0 || sinceMs >= j.DueMs || j.Placed() {
		return false
	}
	limits := j.Queue.backlog.Env.Limits
	return j.Queue.chains.groups[name].startedMs-sinceMs >= cmp.Or(limits.QueueOvertakenMs, limits.QueueStallMs)
}
