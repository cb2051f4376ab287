package queue

import (
	"container/list"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/fieldset"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the requests with which a program follows one job: GET and WAIT.

// Get replies with the record of a job.
func (d *Domain) Get(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueGetRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		f.get(s, call, r.Clone(), req.MessageID, nil)
	})
}

// get answers after the writes that the job waits for, which may be the session's own (ST-04). Without
// a record, or if only the record lacks the result, it answers with recent, unless that is nil.
func (f *family) get(s peer.Session, call peer.Call, r pattern.Route, id uint64, recent *rows.Record) {
	j := f.Jobs.Find(r, id)
	removed := j == nil || j.Erased()
	answer := func(call peer.Call) {
		whole, err := f.LookUp(r, id, removed)
		var evicted bool
		unknown := err == nil && whole.State == wire.QueueJobStateUnknown
		fromMemory := recent != nil && (unknown || whole.ResultDropped && !recent.ResultDropped)
		if unknown && (recent == nil || recent.ResultDropped) {
			evicted, err = f.Stored.Evicted(r.Path(), id)
		}
		if fromMemory && err == nil {
			whole, err = f.Stored.WithLastError(recent)
		}
		switch {
		case evicted:
			f.rejectDroppedResult(s, call, r.Path(), id, textResultEvicted)
		case fromMemory && err == nil && whole.ResultDropped:
			f.rejectDroppedResult(s, call, r.Path(), id, textResultForgotten)
		default:
			f.answerRecord(s, call, r.Path(), whole, err)
		}
	}
	switch {
	case f.sweeper.Amending(id):
		request := f.Postpone(s, call)
		f.sweeper.AfterAmendments(func() {
			if request.Take() {
				f.Then(func() { s.Resume(func() { answer(request.Call) }) })
			}
		})
	case recent != nil, j != nil && (j.Erased() || j.State() == backlog.Settling || f.isSteering(s)):
		f.AfterFlush(s, call, answer)
	default:
		f.Then(func() { answer(call) })
	}
}

// answerRecord replies to a GET or a WAIT, whose replies have the same layout. Unless the job is unknown, it is called
// without the lock.
func (f *family) answerRecord(s peer.Session, call peer.Call, path string, r wire.QueueJobRecord, err error) {
	if err != nil {
		f.ReplyCorrupt(s, call, fmt.Sprintf("the record of message %d", r.ID))
		return
	}
	if !f.offerOrReject(s, call, store.File(r.ResultFile)) {
		return
	}
	if r.ResultDropped {
		f.rejectDroppedResult(s, call, path, r.ID, textResultNotStored)
		return
	}
	fieldset.RestrictQueueJobRecord(&r, s.Wants)
	s.Reply(call, domain.Encode(&wire.QueueGetReply{Record: r}))
}

// Wait is Get once the job has finished, or the time is over. It also knows the latest endings
// of jobs without a record.
func (d *Domain) Wait(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueWaitRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		switch j := f.Jobs.Find(r, req.MessageID); {
		case d.predatesData(req.KnownFor, now):
			f.answerRecord(s, call, r.Path(), wire.QueueJobRecord{ID: req.MessageID}, nil)
		case j == nil || j.Erased():
			f.get(s, call, r.Clone(), req.MessageID, f.RecentEnding(r.Path(), req.MessageID))
		case j.State() == backlog.Dead && !j.Reviving() || req.Wait == 0:
			f.get(s, call, r.Clone(), req.MessageID, nil)
		case int64(len(f.waiters.bySession[s.Number()])) >= f.Limits.QueueJobWaitsPerSessionMax:
			f.ReplyError(s, call, wire.CodeQueueFull, "queue_job_waits_per_session_max is reached")
		default:
			f.waiters.add(&waiter{session: s, call: s.Park(s.Hold(call)), job: j}, now.Add(domain.Ms(int64(req.Wait))))
		}
	})
}

// predatesData reports whether an id that a client has known for so long comes from an earlier
// lifetime of a broker with memory storage, and so names another job or none.
func (d *Domain) predatesData(knownMs uint64, now clock.Instant) bool {
	return d.Store.Volatile() && !d.Store.Replicated() && knownMs > uint64(peer.WithDrift(now.Sub(d.started)).Milliseconds())
}

// waiters are the parked WAIT requests of a family.
type waiters struct {
	family    *family
	byJob     map[*backlog.Job]*list.List
	bySession map[uint64][]*waiter
}

type waiter struct {
	timer.Deadline
	all     *waiters
	session peer.Session
	call    peer.Call
	job     *backlog.Job
	place   *list.Element // among the waiters of the job
}

func (x *waiters) add(w *waiter, until clock.Instant) {
	if x.byJob[w.job] == nil {
		x.byJob[w.job] = list.New()
	}
	w.all, w.place = x, x.byJob[w.job].PushBack(w)
	x.bySession[w.session.Number()] = append(x.bySession[w.session.Number()], w)
	x.family.Wheel.Set(w, until)
}

// await reports whether any of them waits for a job.
func (x *waiters) await(j *backlog.Job) bool { return len(x.byJob) > 0 && x.byJob[j] != nil }

// answer gives the record of a job that has ended to all who wait for it.
func (x *waiters) answer(j *backlog.Job, r *rows.Record) {
	for x.await(j) {
		x.byJob[j].Front().Value.(*waiter).answer(r)
	}
}

// cancel ends the session's WAIT with a correlation ID, and reports whether there is one.
func (x *waiters) cancel(s peer.Session, label uint64) bool {
	for _, w := range x.bySession[s.Number()] {
		if w.call.Label == label {
			w.drop()
			x.family.ReplyError(s, w.call, wire.CodeRequestCancelled, wire.TextCancelled)
			return true
		}
	}
	return false
}

func (w *waiter) drop() {
	x, session := w.all, w.session.Number()
	x.byJob[w.job].Remove(w.place)
	if x.byJob[w.job].Len() == 0 {
		delete(x.byJob, w.job)
	}
	x.bySession[session] = slices.DeleteFunc(x.bySession[session], func(other *waiter) bool { return other == w })
	if len(x.bySession[session]) == 0 {
		delete(x.bySession, session)
	}
	x.family.Wheel.Remove(w)
}

// answer reads and replies on a goroutine of the waiter's session.
func (w *waiter) answer(r *rows.Record) {
	w.drop()
	f, path := w.all.family, w.job.Queue.Route.Path()
	reply := func() {
		whole, err := f.Stored.WithLastError(r)
		f.answerRecord(w.session, w.call, path, whole, err)
	}
	f.Then(func() { w.session.Resume(reply) })
}

// Expire is part of timer.Task.
func (w *waiter) Expire() {
	f, j := w.all.family, w.job
	if j.Burying() { // its last error is being replaced, so the answer waits for the fsync
		w.drop()
		f.get(w.session, w.call, j.Queue.Route, j.ID, nil)
		return
	}
	w.answer(f.RecordOf(j))
}
