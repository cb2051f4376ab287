package queue

import (
	"fmt"
	"strings"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/history"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file keeps the result of a job for which nobody has asked for a record, and tells a reader when a result is gone
//

// storesResults is false while a cluster has a data format without default records.
func (d *Domain) storesResults() bool {
	return d.Format == nil || d.Format() >= store.FirstFormatWithResults
}

// keepsResult reports whether a job without any time for its record leaves a default one if it has a result. The result
// of a child is stored for its parent's step already.
func (f *family) keepsResult(j *backlog.Job) bool {
	_, isChild := j.Extras().Parent.Step()
	return !j.Extras().HasKeep && !(isChild && f.isNamed(j)) && f.domain.storesResults()
}

// saveResult adds a copy of a completed job's record to a batch, as a default record with a result.
func (f *family) saveResult(batch *store.Batch, path string, r rows.Record, result rows.Result) *rows.ResultExpiry {
	r.ExpiryMs = uint64(clock.Latest(f.Clock, f.Clock.Wall()).UnixMilli()) + bounds.QueueResultKeepMs
	r.SetResult(result.Value, result.Dropped)
	return new(r.SaveResult(batch, f.Number, path))
}

// keepLateResult adds the default record of a cancelled job whose handler has completed all the same. It precedes
// completeLate, which amends the ending.
func (c *settlements) keepLateResult(f *family, late *history.LateCompletion) {
	if !late.Result.Present() {
		return
	}
	e := f.Endings.Find(late.Path, late.ID)
	if e == nil || !e.KeepsResult || e.SentMs != late.SentMs || e.State != wire.QueueJobStateCancelled {
		return
	}
	r := f.Endings.Record(late.ID, e)
	r.State, r.Cause = wire.QueueJobStateCompleted, rows.CompletedAfterCancel
	c.lateResults = append(c.lateResults, f.saveResult(&c.batch, strings.Clone(late.Path), *r, c.defaultResult(f, late.Result)))
}

// The messages of queue.result_dropped. %d is the job's ID.
const (
	textResultNotStored = "job %d has completed, but its result was not stored, because storage was full, or was lost in a salvage; " +
		"results are kept while storage has room"
	textResultForgotten = "job %d has completed, but its result is gone: the job has no record, or its record has expired, and " +
		"memory keeps only the latest results; a keep_finished above 0 on the job keeps its result for that time"
	textResultEvicted = "job %d has finished, and any result is gone: the results of that time were deleted early, " +
		"because storage or queue_records_max had no room; keep_finished on the job or its queue lets a result outlast others"
)

// rejectDroppedResult answers a reader with one of those messages. It is called without the lock.
func (f *family) rejectDroppedResult(s peer.Session, call peer.Call, path string, id uint64, text string) {
	var due bool
	f.Do(func() { due = f.resultWarning.Take(f.Clock.Now()) })
	if due {
		f.Log.Warn("a client has read a job whose result is gone", "family", f.Number, "route", rows.RouteText(path), "id", id,
			"remedy", "set keep_finished on the job or its queue, or free storage if that is full")
	}
	f.ReplyError(s, call, wire.CodeQueueResultDropped, fmt.Sprintf(text, id))
}
