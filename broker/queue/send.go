package queue

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Sending has three steps: check changes nothing, apply cannot fail and fills a batch in the same
// critical section, and publish makes the messages visible once that batch is durable.

// Enqueue stores a message and replies once it is durable.
func (d *Domain) Enqueue(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueEnqueueRequestView) {
	job, jobErr := NewJob(r, wire.QueueEntry{
		Body: req.Body, Delay: req.Delay, Headers: req.Headers.Owned(), MaxAttempts: req.MaxAttempts, ExpiresAfter: req.ExpiresAfter,
		Priority: req.Priority, Group: string(req.Group), Unique: string(req.Unique), Replace: req.Replace,
		KeepFinished: req.KeepFinished, HasKeepFinished: req.HasKeepFinished, RunAt: req.RunAt, HasRunAt: req.HasRunAt,
		DelayFraction: req.DelayFraction, ExpiresAfterFraction: req.ExpiresAfterFraction,
	})
	key, err := parseKey(req.Key, req.HasKey, req.Sequence, req.HasSequence, req.KeyLifetime)
	if jobErr != nil {
		err = jobErr
	}
	if err != nil {
		d.ReplyDispatchError(s, call, wire.CodeQueueBadRequest, err.Error())
		return
	}
	d.send(s, call, r, []Job{job}, req.Files, key, d.syncWithin(req.Buffered))
}

// EnqueueBatch is Enqueue for several messages, which are stored all or none.
func (d *Domain) EnqueueBatch(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueEnqueueBatchRequestView) {
	var jobs []Job
	key, err := parseKey(req.Key, req.HasKey, req.Sequence, req.HasSequence, req.KeyLifetime)
	if err == nil && req.HasUpload {
		d.sendUploaded(s, call, r, req, key)
		return
	}
	if err == nil {
		jobs, err = appendJobs(nil, r, req.Entries)
	}
	if err != nil {
		d.ReplyDispatchError(s, call, wire.CodeQueueBadRequest, err.Error())
		return
	}
	d.send(s, call, r, jobs, req.Files, key, d.syncWithin(req.Buffered))
}

// appendJobs adds at least one entry to the jobs of a batch.
func appendJobs(jobs []Job, r pattern.Route, entries wire.QueueEntryList) ([]Job, error) {
	if entries.Len() == 0 {
		return nil, errors.New("the batch is empty")
	}
	if len(jobs)+entries.Len() > bounds.QueueBatchMax {
		return nil, fmt.Errorf("the batch has more than queue_batch_max (%d) entries", bounds.QueueBatchMax)
	}
	jobs = slices.Grow(jobs, entries.Len())
	for e := range entries.All() {
		body := e.Body
		e.Body = nil // which NewJob copies itself
		entry := e.Owned()
		entry.Body = body
		job, err := NewJob(r, entry)
		if err != nil {
			return nil, fmt.Errorf("entry %d: %w", len(jobs), err)
		}
		jobs = append(jobs, job)
	}
	return jobs, nil
}

func valueBytes(jobs []Job) (n int) {
	for i := range jobs {
		n += len(jobs[i].value)
	}
	return n
}

// syncWithin returns how long after its reply a message may still be unsynced.
func (d *Domain) syncWithin(buffered bool) time.Duration {
	if buffered {
		return store.Buffered
	}
	return domain.Ms(d.Limits.QueueLossWindowMs)
}

// send executes an ENQUEUE or ENQUEUE_BATCH.
func (d *Domain) send(s peer.Session, call peer.Call, r pattern.Route, jobs []Job, list wire.QueueFileList, key keyUse, within time.Duration) {
	if slices.ContainsFunc(jobs, func(j Job) bool { return j.replace }) && !s.AuthorizeRoute(SendAccess(true), r) {
		d.ReplyDispatchError(s, call, wire.CodeQueueUnauthorized, wire.TextPermissionDenied)
		return
	}
	files, code, text := domain.ParseFiles(list.Owned(), len(jobs))
	for i := 0; code == 0 && i < len(files); i++ {
		if text = jobs[i].attach(r, files[i]); text != "" {
			code = wire.CodeAttachmentBadRequest
		}
	}
	if code != 0 {
		d.ReplyDispatchError(s, call, code, text)
		return
	}
	d.Execute(s, call, store.Adding, len(r.Text())+valueBytes(jobs), func(f *family, now clock.Instant) {
		f.Serve(now)
		switch v := f.check(r, jobs, key); {
		case v.code != 0:
			f.ReplyError(s, call, v.code, v.text)
		case v.duplicate:
			f.answerDuplicate(s, call, v, within)
		default: // only now, because the files of a duplicate may have gone with its original
			hold, ok := f.HoldFiles(s, call, files...)
			if !ok {
				return
			}
			defer hold.Release()
			batch := make(store.Batch, 0, 2*len(jobs))
			sent := f.apply(&batch, r, jobs, key)
			f.submitSent(batch, within, sent, f.client(s), f.Hold(s, call))
		}
	})
}

// answerDuplicate replies to a repeated request, no earlier than to its original.
func (f *family) answerDuplicate(s peer.Session, call peer.Call, v verdict, within time.Duration) {
	f.domain.metrics.DuplicatesTotal.Inc()
	request, original := f.Hold(s, call), v.receipt
	f.Submit(nil, within, func() { original.answer(request, true) })
}

func (f *family) submitSent(batch store.Batch, within time.Duration, sent sent, c *client, request *domain.Pending) {
	if sent.last != nil {
		c.storing[sent.queue] = sent.last
	}
	f.Submit(batch, within, func() {
		sent.answer(request, false)
		f.publish(sent)
		f.announce()
		if c.storing[sent.queue] == sent.last {
			delete(c.storing, sent.queue)
		}
		f.advance(c)
	})
}

// receipt has the ids of a request's jobs. They are consecutive, except for those of duplicates.
type receipt struct {
	firstID    uint64
	duplicates []wire.QueueDuplicate
}

// onlyID returns the id of a request's only job, or that of the job which it duplicates.
func (r receipt) onlyID() uint64 {
	if len(r.duplicates) > 0 && r.duplicates[0].Entry == 0 {
		return r.duplicates[0].MessageID
	}
	return r.firstID
}

// answer replies to a send. With resent, its idempotency key was already used. A released client
// cannot decode the fields of job control.
func (r receipt) answer(request *domain.Pending, resent bool) {
	taken := len(r.duplicates) > 0
	shown := (resent || taken) && request.Session.Wants(wire.CapJobControl)
	if request.Call.Type == wire.TypeQueueEnqueue {
		request.Reply(domain.Encode(&wire.QueueEnqueueReply{
			MessageID: r.onlyID(), Duplicate: true, HasDuplicate: shown,
		}))
	} else {
		request.Reply(domain.Encode(&wire.QueueEnqueueBatchReply{
			FirstID: r.firstID, Duplicate: resent, Duplicates: r.duplicates, HasDuplicates: shown && taken,
		}))
	}
}

// verdict is the result of check. With the zero value the jobs may be applied.
type verdict struct {
	code      wire.Code // of a rejection
	text      string
	duplicate bool
	receipt   receipt // of the original, if it was the key's latest request
}

// check decides whether jobs can be stored in a queue. A duplicate is recognised even if the queue is full.
func (f *family) check(r pattern.Route, jobs []Job, key keyUse) verdict {
	v, keyBytes := f.checkKey(r, key)
	if v.code != 0 || v.duplicate {
		return v
	}
	for i := range jobs {
		if v := f.checkOptions(&jobs[i]); v.code != 0 {
			return v
		}
	}
	var plan keyPlan
	g := f.growthBy(r, jobs, true, &plan)
	if key.name != "" {
		g.index += keyBytes + plan.duplicates*duplicateCharge
	}
	if reason := f.full(r, g); reason != "" {
		return verdict{code: wire.CodeQueueFull, text: reason}
	}
	return verdict{}
}

// sent is the result of one apply.
type sent struct {
	receipt
	queue    *queue
	last     *message // nil if all jobs were duplicates
	stored   uint64
	replaced []removal
}

// apply takes room for jobs that have passed check, and adds them and their key to a batch.
func (f *family) apply(batch *store.Batch, r pattern.Route, jobs []Job, key keyUse) sent {
	q, known := f.queues.Get(r.Path())
	if !known {
		q = f.create(r.Clone())
	}
	now, wall := f.Clock.Now(), f.Clock.Wall()
	s := sent{queue: q, receipt: receipt{firstID: f.domain.nextIDs(len(jobs))}}
	for i := range jobs {
		if original := f.makeWay(batch, &s, &jobs[i]); original != nil {
			s.duplicates = append(s.duplicates, wire.QueueDuplicate{Entry: uint32(i), MessageID: original.id})
			continue
		}
		m := f.newMessage(&jobs[i], s.firstID+uint64(i), now, wall)
		f.add(q, m)
		if m.lined() {
			q.lineUp(m)
		}
		first := ready
		if m.delayMs > 0 {
			first = delayed
		}
		m.save(batch, first, m.details)
		batch.Set(m.bodyKey(), jobs[i].value)
		if jobs[i].files.Any() {
			f.Store.SetFiles(batch, m.bodyKey(), jobs[i].files)
		}
		if first == ready && q.counts[ready]+q.counts[blocked]+q.counts[storing] <= shortQueue {
			f.domain.bodies.put(f.Number, m.id, jobs[i].value)
		}
		s.last = m
	}
	s.stored = uint64(len(jobs) - len(s.duplicates))
	if key.name != "" {
		f.applyKey(batch, q, key, s.receipt)
	}
	return s
}

func (f *family) newMessage(job *Job, id uint64, now clock.Instant, wall time.Time) *message {
	d := job.options
	if d.lifetimeMs > 0 {
		d.expiry = now.Add(domain.Ms(d.lifetimeMs))
	}
	due := wall.UnixMilli()
	switch {
	case job.runAtMs > due:
		d.delayMs, due = job.runAtMs-due, job.runAtMs
	case d.delayMs > 0 || d.lifetimeMs > 0:
		due = dueMs(clock.Latest(f.Clock, wall), domain.Ms(d.delayMs))
	}
	m := &message{details: share(d), id: id, size: uint16(len(job.value) - int(d.headerBytes)), dueMs: due}
	m.at = now.Add(domain.Ms(d.delayMs))
	return m
}

// dueMs returns the Unix time at which a delay ends, rounded so that a restart never shortens it.
func dueMs(wall time.Time, delay time.Duration) int64 {
	if delay == 0 {
		return wall.UnixMilli()
	}
	return wall.Add(delay).Add(time.Millisecond - 1).UnixMilli()
}

// publish makes messages visible whose batch is durable. The step ends with announce.
func (f *family) publish(s sent) {
	for _, x := range s.replaced {
		f.publishRemoval(x)
	}
	if s.last == nil {
		return
	}
	now := f.Clock.Now()
	s.queue.sent += s.stored
	for id := s.firstID; id <= s.last.id; id++ {
		m := s.last
		if id < m.id {
			m, _ = s.queue.messages.Get(id)
		}
		switch {
		case m == nil || m.state != storing: // it was a duplicate, or is already replaced
		case m.at > now:
			f.move(m, delayed)
		default:
			f.releaseSent(m)
		}
	}
}
