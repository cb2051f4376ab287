package consumer

import (
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/broker/stream"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// turn is one page of a consumer on its way into the queue.
type turn struct {
	*definition
	feed    *stream.Feed
	epoch   uint64
	from    uint64
	inRound bool

	nearness     nearness
	surveyBudget int

	jobs     []queue.Job
	before   []stream.Progress // of each job
	bytes    int64             // of the jobs
	holds    domain.Holds
	progress stream.Progress // if all jobs are stored
	more     bool            // synced offsets follow
	stop     stop            // why the next record has no job
}

// beginTurn reads a page once the lock is released, and then writes it.
func (f *family) beginTurn(c *consumer) {
	t := &turn{
		definition: c.definition, feed: c.feed, epoch: c.epoch, from: c.progress.Next, inRound: c.inRound,
		nearness: c.nearness, surveyBudget: f.surveyShare(),
	}
	c.inRound, f.reading = false, true
	f.Then(func() {
		open := f.Store.Refusal(store.Reading) == ""
		if open {
			f.read(t)
			f.survey(t)
		}
		defer t.holds.Release()
		f.Do(func() {
			f.reading = false
			if open && c.epoch == t.epoch {
				f.write(c, t)
			}
		})
	})
}

// windowFull returns which limit of the window the unfinished jobs have reached, or the empty string.
func (f *family) windowFull(def *definition, u queue.Unfinished) string {
	switch {
	case u.Jobs >= int64(def.Window):
		return "its window is full of unfinished jobs"
	case u.Bytes >= f.Limits.StreamConsumerWindowBytesMax:
		return "stream_consumer_window_bytes_max is reached"
	}
	return ""
}

// read makes the jobs of one page, without the lock. Even without room it passes filtered and
// removed offsets, so a consumer only ever stops at a record that needs a job.
func (f *family) read(t *turn) {
	unfinished := f.domain.queues.Unfinished(f.Number, t.queue)
	noRoom := f.Store.Refusal(store.Adding)
	var maker jobMaker
	var err error
	t.progress, t.more, err = t.feed.Read(t.from, func(rec *stream.Record) bool {
		full := f.windowFull(t.definition, queue.Unfinished{
			Jobs: unfinished.Jobs + int64(len(t.jobs)), Bytes: unfinished.Bytes + t.bytes,
		})
		switch {
		case full != "":
			t.stop = stop{state: wire.StreamConsumerStateWindowFull, reason: full}
		case noRoom != "":
			t.stop = stop{state: wire.StreamConsumerStateQueueFull, reason: noRoom}
		case len(t.jobs) < bounds.StorageSliceMax && t.bytes < bounds.StreamConsumerJobsBytesMax:
			return f.addJob(t, &maker, rec)
		}
		return false
	})
	if err != nil {
		t.stop = stop{state: wire.StreamConsumerStateCorrupt, reason: domain.TextCorrupt("the next record")}
	}
}

// addJob adds the job of a record to a turn, and holds its files. False: the consumer stops there.
func (f *family) addJob(t *turn, maker *jobMaker, rec *stream.Record) bool {
	job, err := maker.job(t.definition, rec)
	if err != nil {
		t.stop = stop{state: wire.StreamConsumerStateCorrupt, reason: "the next record is invalid: " + err.Error()}
		return false
	}
	hold, code, text := domain.HoldItems(f.Store, rec.Files)
	switch code {
	case 0:
		t.holds.Add(hold)
		t.jobs, t.before, t.bytes = append(t.jobs, job), append(t.before, rec.Before), t.bytes+job.Bytes()
	case wire.CodeAttachmentFull:
		t.stop = stop{state: wire.StreamConsumerStateQueueFull, reason: text}
	default:
		t.stop = stop{state: wire.StreamConsumerStateCorrupt, reason: domain.TextCorrupt("a file of the next record")}
	}
	return code == 0
}

// write submits the jobs of a turn and the position after them as one batch (S-92).
func (f *family) write(c *consumer, t *turn) {
	added := 0
	if len(t.jobs) == 0 && t.stop.reason == "" {
		f.advance(c, t.progress)
	} else {
		f.domain.queues.Stage(f.Number, func(staging *queue.Staging) { added = f.stage(c, t, staging) })
	}
	if t.inRound && c.progress != c.saved && f.Store.Refusal(store.Removing) == "" {
		var batch store.Batch
		f.saveProgress(&batch, c)
		f.Store.Submit(store.Change{Batch: batch, Within: store.Buffered})
	}
	c.nearness = t.nearness
	f.noteStop(c, t.stop, added > 0)
	if t.more && t.stop.reason == "" {
		f.enqueue(c)
	}
}

// stage is the part of write that needs the queue lock. It returns the number of stored jobs.
func (f *family) stage(c *consumer, t *turn, staging *queue.Staging) int {
	batch := make(store.Batch, 0, 2*len(t.jobs)+1)
	added, err := staging.AddFirst(&batch, t.queue, t.jobs)
	if err != nil {
		t.progress, t.stop = t.before[added], stop{state: wire.StreamConsumerStateQueueFull, reason: err.Error()}
	}
	f.advance(c, t.progress)
	if added > 0 {
		f.submitJobs(c, batch, staging, added, t.bytes)
	}
	switch t.stop.state {
	case wire.StreamConsumerStateWindowFull:
		if f.windowFull(t.definition, staging.Unfinished(t.queue)) == "" { // jobs have finished during the read
			t.stop = stop{}
			break
		}
		fallthrough
	case wire.StreamConsumerStateQueueFull:
		staging.AwaitRoom(t.queue, refillStep(staging.Unfinished(t.queue)), c.wake)
	}
	return added
}

// refillStep returns for how many finished jobs a stopped consumer waits, so that it writes batches.
func refillStep(u queue.Unfinished) int64 { return min(max(u.Jobs/8, 1), bounds.StorageSliceMax) }

func (f *family) submitJobs(c *consumer, batch store.Batch, staging *queue.Staging, jobs int, bytes int64) {
	f.saveProgress(&batch, c)
	c.writes++
	f.writingBytes += bytes
	f.Store.Submit(store.Change{Batch: batch, Done: func() {
		staging.Publish()
		f.domain.metrics.ConsumerJobsTotal.Add(float64(jobs))
		f.Do(func() {
			c.writes--
			f.writingBytes -= bytes
			if c.deferred {
				f.enqueue(c)
			}
		})
	}})
}

// advance moves a consumer by the progress of one read.
func (f *family) advance(c *consumer, read stream.Progress) {
	c.progress = stream.Progress{Next: read.Next, Removed: c.progress.Removed + read.Removed}
	if read.Removed > 0 {
		f.domain.metrics.ConsumerRemovedTotal.Add(float64(read.Removed))
		c.unlogged += read.Removed
		f.logRemoved(c)
	}
}

// noteStop records why a turn has ended. It logs a new cause unless jobs still flow, or the cause is
// the window, which every backlog fills.
func (f *family) noteStop(c *consumer, s stop, madeJobs bool) {
	flows := madeJobs || c.stop.reason == ""
	s.since, s.logged = c.stop.since, c.stop.logged && s.state == c.stop.state && !madeJobs
	if flows {
		s.since = f.Clock.Now()
	}
	lasts := s.state == wire.StreamConsumerStateQueueFull && f.Clock.Now().Sub(s.since) >= roundEvery
	if !s.logged && (lasts || s.state == wire.StreamConsumerStateCorrupt) {
		s.logged = true
		f.Log.Warn("a stream consumer has stopped",
			"family", f.Number, "queue", c.Queue, "position", c.progress.Next, "reason", s.reason)
	}
	c.stop = s
}
