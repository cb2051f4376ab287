package queue

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/dedup"
	"github.com/fitzwire/fitz/broker/queue/internal/flow"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/fieldset"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Enqueue stores a job and replies once it is durable.
func (d *Domain) Enqueue(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueEnqueueRequestView) {
	job, jobErr := NewJob(r, fieldset.EntryOfQueueEnqueueRequest(&req))
	key, keyErr := dedup.Parse(req.Key, req.HasKey, req.Sequence, req.HasSequence, req.KeyLifetime)
	if err := cmp.Or(jobErr, keyErr); err != nil {
		d.ReplyDispatchError(s, call, wire.CodeQueueBadRequest, err.Error())
		return
	}
	if parent, ok := d.parentOfSend(s, call, &req.Parent, req.HasParent, req.AllowFailure, req.HasKey); ok {
		d.send(s, call, r, []Job{job}, req.Files, key, parent, syncWithin(d.Limits, req.Buffered))
	}
}

// EnqueueBatch is Enqueue for several jobs, which are stored all or none.
func (d *Domain) EnqueueBatch(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueEnqueueBatchRequestView) {
	parent, ok := d.parentOfSend(s, call, &req.Parent, req.HasParent, req.AllowFailure, req.HasKey)
	if !ok {
		return
	}
	var jobs []Job
	key, err := dedup.Parse(req.Key, req.HasKey, req.Sequence, req.HasSequence, req.KeyLifetime)
	if err == nil && req.HasUpload {
		sendUploaded(d, s, call, r, req, key, parent)
		return
	}
	if err == nil && (parent == nil || req.Entries.Len() > 0) {
		jobs, err = appendJobs(nil, r, req.Entries)
	}
	if err != nil {
		d.ReplyDispatchError(s, call, wire.CodeQueueBadRequest, err.Error())
		return
	}
	d.send(s, call, r, jobs, req.Files, key, parent, syncWithin(d.Limits, req.Buffered))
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
		job, err := NewJob(r, fieldset.EntryOfQueueEntry(&e))
		if err != nil {
			return nil, fmt.Errorf("entry %d: %w", len(jobs), err)
		}
		jobs = append(jobs, job)
	}
	return jobs, nil
}

// syncWithin returns how long after its reply a job may still be unsynced.
func syncWithin(limits *bounds.Limits, buffered bool) time.Duration {
	if buffered {
		return store.Buffered
	}
	return domain.Ms(limits.QueueLossWindowMs)
}

// send executes an ENQUEUE or ENQUEUE_BATCH. parent is nil without that option.
func (d *Domain) send(
	s peer.Session, call peer.Call, r pattern.Route, jobs []Job, list wire.QueueFileList, key dedup.Use,
	parent *parentStep, within time.Duration,
) {
	if slices.ContainsFunc(jobs, func(j Job) bool { return j.replace }) {
		if !s.AuthorizeRoute(SendAccess(true), r) {
			d.ReplyDispatchError(s, call, wire.CodeQueueUnauthorized, wire.TextPermissionDenied)
			return
		}
		AuditReplace(s, call, r)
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
	d.sendValid(s, call, r, jobs, files, key, parent, within)
}

// sendValid is send for jobs that have their files.
func (d *Domain) sendValid(
	s peer.Session, call peer.Call, r pattern.Route, jobs []Job, files domain.ItemFiles, key dedup.Use,
	parent *parentStep, within time.Duration,
) {
	bytes := len(r.Text())
	for i := range jobs {
		bytes += len(jobs[i].value)
	}
	if parent != nil {
		measureStorage(d, s.Family())
		for i := range jobs {
			parent.digest(r, &jobs[i])
		}
		d.Execute(s, call, store.Removing, bytes, func(f *family, now clock.Instant) {
			f.Serve(now)
			f.sendChildren(s, call, r, jobs, files, parent, within)
		})
		return
	}
	refusal, overQuota := checkStorage(d.Store.For(s.Family()))
	if refusal != "" {
		if store.IsFull(refusal) {
			d.Look(s.Family(), func(f *family) { f.noteFullStorage(s.Number(), refusal) })
		}
		d.ReplyDispatchError(s, call, wire.CodeQueueFull, refusal)
		return
	}
	d.Execute(s, call, store.Reading, bytes, func(f *family, now clock.Instant) {
		f.Serve(now)
		v := f.checkIdempotency(r, key)
		if v.Resent { // even if the queue is full
			f.answerResend(f.Hold(s, call), v.Receipt, within)
			return
		}
		p := plan{session: s.Number(), overQuota: overQuota}
		if rejection := cmp.Or(f.checkSend(&p, r, jobs, v), p.checkGroups(f, r, jobs)); rejection != nil {
			f.ReplyError(s, call, rejection.Code, rejection.Text)
			return
		}
		hold, ok := f.HoldFiles(s, call, files...) // only now, because those of a resend may have gone with its original
		if !ok {
			return
		}
		defer hold.Release()
		batch := make(store.Batch, 0, 2*len(jobs))
		sent, w, request := f.writeSend(&batch, r, jobs, key), f.Matcher.Worker(s), f.Hold(s, call)
		f.reportOwnDuplicate(s, r, sent.running)
		w.BeginSend(sent.last)
		f.Submit(batch, within, func() {
			answerSend(request, sent.Receipt, false)
			sent.publish(f)
			f.announce()
			w.EndSend(sent.last)
		})
	})
}

// reportOwnDuplicate warns at most once a minute of a send that has met a job which its own client runs. A handler that
// sends its successor with its own unique key stores nothing, so the series would end unnoticed. original may be nil.
func (f *family) reportOwnDuplicate(s peer.Session, r pattern.Route, original *backlog.Job) {
	if original != nil && runsJob(s, original) && f.duplicateWarning.Take(f.Clock.Now()) {
		f.Log.Warn("a send is a duplicate of a job that its client is running", "family", f.Number, "route", r.Text(), "id", original.ID,
			"remedy", "if a handler sends its successor with its own unique key, send it in the commit that completes the job")
	}
}

// sending returns the action that stores one job, and fills in s. Its idempotency key may be empty. The caller asks the
// store whether it accepts data (store.Adding).
func sending(r pattern.Route, job Job, key dedup.Use, s *sent) action {
	return func(f *family) (c change, _ *domain.Rejection) {
		v := f.checkIdempotency(r, key)
		if v.Resent {
			s.Receipt = v.Receipt
			return c, nil
		}
		var p plan
		jobs := []Job{job}
		if rejection := cmp.Or(f.checkSend(&p, r, jobs, v), p.checkGroups(f, r, jobs)); rejection != nil {
			return c, rejection
		}
		hold, code, text := domain.HoldItems(f.Store, job.files)
		if code != 0 {
			return c, reject(code, text)
		}
		*s = f.writeSend(&c.batch, r, jobs, key)
		c.publish = func() {
			hold.Release()
			s.publish(f)
		}
		return c, nil
	}
}

// answerResend replies to a repeated request, no earlier than to its original.
func (f *family) answerResend(request *domain.Pending, original rows.Receipt, within time.Duration) {
	f.domain.metrics.DuplicatesTotal.Inc()
	f.Submit(nil, within, func() { answerSend(request, original, true) })
}

// answerSend replies to a send. With resent, its idempotency key was already used. A released client
// cannot decode the fields of job control.
func answerSend(request *domain.Pending, r rows.Receipt, resent bool) {
	taken := len(r.Duplicates) > 0
	shown := (resent || taken) && request.Session.Wants(wire.CapJobControl)
	switch request.Call.Type {
	case wire.TypeQueueRerun:
		request.Reply(domain.Encode(&wire.QueueRerunReply{MessageID: r.OnlyID(), Duplicate: resent || taken}))
	case wire.TypeQueueEnqueue:
		request.Reply(domain.Encode(&wire.QueueEnqueueReply{MessageID: r.OnlyID(), Duplicate: true, HasDuplicate: shown}))
	default:
		request.Reply(domain.Encode(&wire.QueueEnqueueBatchReply{
			FirstID: r.FirstID, Duplicate: resent, Duplicates: r.Duplicates, HasDuplicates: shown && taken,
		}))
	}
}

// checkIdempotency decides about the idempotency key of a request, if it has one.
func (f *family) checkIdempotency(r pattern.Route, key dedup.Use) (v dedup.Verdict) {
	if key.Name != "" {
		v = f.Idempotency.Check(r.Path(), key, f.Clock.Now())
	}
	return v
}

// KeyLimits replies with how long idempotency keys are remembered, by default and at most.
func (d *Domain) KeyLimits(s peer.Session, call peer.Call, _ pattern.Route, req wire.QueueKeyLimitsRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, _ clock.Instant) {
		reply := wire.QueueKeyLimitsReply{Window: uint64(f.Limits.QueueKeyMs), LongestLifetime: uint64(f.Limits.QueueKeyLifetimeSecsMax)}
		f.Hold(s, call).Reply(domain.Encode(&reply))
	})
}

// checkSend returns why jobs cannot be stored in a queue, or nil. It adds them to an empty plan. v is about their
// idempotency key.
func (f *family) checkSend(p *plan, r pattern.Route, jobs []Job, v dedup.Verdict) *domain.Rejection {
	g, rejection := f.planSend(p, r, jobs, v)
	if rejection != nil {
		return rejection
	}
	if p.overQuota && !f.admitsFollowUp(p.session, r.Path(), g, quotaLimit) {
		if rejection := f.reviewRejection(p.session, r, g, quotaLimit, f.noRoom(quotaLimit, r.Path())); rejection != nil {
			return rejection
		}
	}
	return g.check(f, r, p.session)
}

// planSend is checkSend without the check for room, and returns the growth for that.
func (f *family) planSend(p *plan, r pattern.Route, jobs []Job, v dedup.Verdict) (g growth, _ *domain.Rejection) {
	if v.Code != 0 {
		return g, reject(v.Code, v.Text)
	}
	for i := range jobs {
		if rejection := p.checkOptions(f, &jobs[i]); rejection != nil {
			return g, rejection
		}
	}
	g = p.add(f, r, jobs, true)
	g.index += v.Charge(p.duplicates)
	g.reclaimQueues(f, nil)
	return g, nil
}

// sent is a send that is written.
type sent struct {
	rows.Receipt
	last     *backlog.Job // nil if all jobs were duplicates
	running  *backlog.Job // the last running job that has made one a duplicate, or nil
	stored   uint64
	replaced []removal
}

// writeSend takes room for jobs that have passed checkSend, and adds them and their idempotency key to
// a batch.
func (f *family) writeSend(batch *store.Batch, r pattern.Route, jobs []Job, key dedup.Use) sent {
	q, now, wall := f.Jobs.Open(r), f.Clock.Now(), f.Clock.Wall()
	s := sent{Receipt: rows.Receipt{FirstID: f.domain.ids.Next(f.domain.Store, len(jobs))}}
	for i := range jobs {
		job := &jobs[i]
		original, arrival := s.makeWay(f, batch, q, job)
		if original != nil {
			s.Duplicates = append(s.Duplicates, wire.QueueDuplicate{Entry: uint32(i), MessageID: original.ID})
			if original.State() == backlog.Reserved {
				s.running = original
			}
			continue
		}
		j, first := job.instance(s.FirstID+uint64(i), f.Clock, now, wall), backlog.Ready
		if j.DelayMs > 0 {
			first = backlog.Delayed
		}
		if j.Chained() {
			arrival.RunAt = job.runAtMs > 0
			if job.schedule != 0 {
				j.Details = j.Marked(func(s *wire.QueueStoredJob) { s.FromSchedule = job.schedule })
			}
			q.Arrange(j, arrival)
		}
		if job.after != nil {
			j.WaitAfter(flow.After, job.after.jobs, job.after.allowFailure, job.after.firstID)
		}
		q.Add(j)
		j.Save(batch, first, j.Details)
		batch.Set(rows.BodyKey(f.Number, j.ID), job.value)
		if job.files.Any() {
			f.Store.SetFiles(batch, rows.BodyKey(f.Number, j.ID), job.files)
		}
		if first == backlog.Ready && q.Count(backlog.Ready)+q.Count(backlog.Blocked)+q.Count(backlog.Storing) <= shortQueue {
			f.Bodies.Put(f.Number, j.ID, job.value)
		}
		s.last = j
	}
	s.stored = uint64(len(jobs) - len(s.Duplicates))
	if key.Name != "" {
		f.Idempotency.Write(batch, q.Route.Path(), key, s.Receipt, f.Clock.Now(), clock.Latest(f.Clock, f.Clock.Wall()))
	}
	return s
}

// Why a job has given way to another with its unique key, in the metric.
const (
	uniqueDuplicate = "duplicate"
	uniqueReplaced  = "replaced"
)

// makeWay applies a job's unique key, just before the job would be stored. It returns the job that
// makes it a duplicate. Otherwise it adds the cancellations or the marks of those that it replaces, and returns
// whose position and place it inherits.
func (s *sent) makeWay(f *family, batch *store.Batch, q *backlog.Queue, job *Job) (original *backlog.Job, a backlog.Arrival) {
	key := job.options.Extras().Unique
	if key == "" {
		return nil, a
	}
	if original = q.Original(key); original != nil && !job.replace {
		f.domain.metrics.UniqueTotal.WithLabelValues(uniqueDuplicate).Inc()
		return original, a
	}
	if dead := q.DeadToCorrect(key); dead != nil && job.corrects(dead) {
		a.Failed = append(a.Failed, dead)
		if job.replace {
			a.DeadID, a.Corrects = dead.ID, f.Jobs.CorrectFlow(batch, dead, f.Flows.Node(dead.ID).StepCount() > 0)
		}
	}
	if !job.replace {
		return nil, a
	}
	for i, j := range slices.Clone(q.Owners(key)) {
		if j.State() == backlog.Reserved || i == 0 && job.spares(j) {
			j.SetReplaced(batch, true)
			continue
		}
		if j.HasPosition() {
			a.Replaced = j
		}
		if j.YieldsPlace() {
			a.Failed = append(a.Failed, j)
		}
		f.domain.metrics.UniqueTotal.WithLabelValues(uniqueReplaced).Inc()
		s.replaced = append(s.replaced, f.remove(batch, j, ending{state: wire.QueueJobStateCancelled}))
	}
	return nil, a
}

// publish makes the jobs visible, whose batch is durable. The step ends with announce.
func (s sent) publish(f *family) {
	s.dropReplaced(f)
	s.publishStored()
}

// dropReplaced is the first half of publish. Sends that share a batch all do it first, or a new job would
// wait for one that a later send has replaced, and lose its inherited position.
func (s sent) dropReplaced(f *family) {
	for _, x := range s.replaced {
		f.Jobs.DropReplaced(x.job)
		x.publish(f)
	}
}

func (s sent) publishStored() {
	if s.last != nil {
		s.last.Queue.Publish(s.FirstID, s.last, s.stored)
	}
}

// shortQueue is the most jobs that a queue has to hand out while its workers keep up. They will then ask for a new body
// before it has left the cache.
const shortQueue = 64
