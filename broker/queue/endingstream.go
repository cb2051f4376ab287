package queue

import (
	"cmp"

	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/outbox"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file hands the endings of jobs to package outbox, if their queue's policy names a stream.

// Gaps are the endings of a queue that could not be appended to its stream.
type Gaps = rows.Gaps

func (f *family) newOutbox() *outbox.Outbox {
	return outbox.New(outbox.Env{
		Family: &f.Base, Wheel: f.Wheel, Metrics: f.domain.metrics, Streams: f.domain.Streams,
		HasStream: func(path string) bool { return f.Jobs.Queue(path).Policy().Endings != "" },
	})
}

// streamsEnding reports whether the end of a job goes to a stream. An erased job has had its end.
func streamsEnding(j *backlog.Job) bool { return j.Queue.Policy().Endings != "" && !j.Erased() }

// streamRemoval adds the ending of a job that is about to be erased to its batch. A dead letter that
// is dropped had ended before.
func (f *family) streamRemoval(batch *store.Batch, j *backlog.Job, e *ending) {
	if !streamsEnding(j) || e.state == wire.QueueJobStateCancelled && j.State() == backlog.Dead && !j.Reviving() {
		return
	}
	result, size := e.result.Storable(e.noRoom), e.result.File.Size
	f.streamEnding(batch, j, &rows.Ending{
		State: e.state, Attempts: uint64(j.Attempts), Result: result.Inline, ResultDropped: result.Dropped || size > 0, ResultSize: size,
	})
}

// streamDeath adds the ending of a job to the batch of its fate, if that is death.
func (f *family) streamDeath(batch *store.Batch, x *fate) {
	if x.to == backlog.Dead && streamsEnding(x.job) {
		f.streamEnding(batch, x.job, &rows.Ending{
			State: wire.QueueJobStateDead, Attempts: uint64(x.Details.Attempts),
			DeadOf: x.DeadOf, Error: cmp.Or(x.Details.Cause.String(), x.Reason),
		})
	}
}

func (f *family) streamEnding(batch *store.Batch, j *backlog.Job, row *rows.Ending) {
	row.Stream, row.FinishedMs = j.Queue.Policy().Endings, uint64(f.Clock.Wall().UnixMilli())
	row.ID, row.Group, row.Unique = j.ID, j.Extras().Group, j.Extras().Unique
	f.Outbox.Add(batch, j.Queue.Route.Path(), row)
}

// loadOutboxes reads the pending endings and the gaps of the wanted families. They are few, so a Mirror
// does not follow them.
func (d *Domain) loadOutboxes(stored store.Reader, wanted func(family uint32) bool) error {
	for _, t := range []store.Table{store.QueueEndingGaps, store.QueueEndings} {
		err := stored.Each(t, func(k store.Key, value []byte) bool {
			valid := true
			if wanted(k.Family) {
				d.With(k.Family, func(f *family) { valid = f.Outbox.Load(t, k, value) })
			}
			return valid
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// EndingGaps returns the gaps of a queue. It takes the queue lock.
func (d *Domain) EndingGaps(number uint32, r pattern.Route) (g Gaps) {
	d.Look(number, func(f *family) { g = f.Outbox.Gaps(r.Path()) })
	return g
}

// EndingStream returns the stream that the policy of a queue names, if any. It takes the queue lock.
func (d *Domain) EndingStream(number uint32, r pattern.Route) (stream pattern.Route, named bool) {
	var text string
	d.Look(number, func(f *family) { text = f.Jobs.Queue(r.Path()).Policy().Endings })
	if text == "" {
		return stream, false
	}
	stream, err := rows.ParseEndings(text)
	return stream, err == nil
}

// MayBeEnding is a cheap test of a stream record's body, which every ending passes.
func MayBeEnding(body []byte) bool { return outbox.MayBeEnding(body) }

// EndingOf returns the route of the queue whose ending a stream record's body is, or the empty string.
func EndingOf(body []byte) string { return outbox.QueueOf(body) }
