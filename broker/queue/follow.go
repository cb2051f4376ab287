package queue

import (
	"container/list"
	"fmt"
	"slices"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// This file has the requests with which a program follows one job: GET, WAIT and PROGRESS.

// Get replies with the record of a job.
func (d *Domain) Get(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueGetRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		f.get(s, call, r.Clone(), req.MessageID)
	})
}

// get answers after the writes that the job waits for, which may be the session's own (ST-04).
func (f *family) get(s peer.Session, call peer.Call, r pattern.Route, id uint64) {
	m := f.find(r, id)
	removed := m == nil || m.erased
	answer := func(call peer.Call) {
		whole, err := f.lookUp(r, id, removed)
		f.answerRecord(s, call, whole, err)
	}
	if m != nil && (m.erased || m.state == settling) {
		f.AfterFlush(s, call, answer)
	} else {
		f.Then(func() { answer(call) })
	}
}

// lookUp returns the record of a job, without the lock. With removed, it is only in the store,
// although a stub may be left.
func (f *family) lookUp(r pattern.Route, id uint64, removed bool) (whole wire.QueueJobRecord, err error) {
	var found *record
	f.Do(func() {
		if m := f.find(r, id); m != nil && !removed {
			found = f.recordOf(m)
		}
	})
	if found == nil {
		if found, err = f.storedRecord(r.Path(), id); err != nil {
			return wire.QueueJobRecord{ID: id}, err
		}
	}
	return f.withLastError(found)
}

// answerRecord replies to a GET or a WAIT, whose replies have the same layout.
func (f *family) answerRecord(s peer.Session, call peer.Call, r wire.QueueJobRecord, err error) {
	if err != nil {
		f.ReplyCorrupt(s, call, fmt.Sprintf("the record of message %d", r.ID))
		return
	}
	s.Reply(call, domain.Encode(&wire.QueueGetReply{Record: r}))
}

// waiter is a parked WAIT.
type waiter struct {
	deadline
	client  *client
	call    peer.Call
	message *message
	place   *list.Element // among the waiters of the message
}

// Wait is Get once the job has finished, or the time is over.
func (d *Domain) Wait(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueWaitRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route), func(f *family, now clock.Instant) {
		f.Serve(now)
		m, c := f.find(r, req.MessageID), f.client(s)
		switch {
		case m == nil || m.erased || m.state == dead && !m.reviving || req.Wait == 0:
			f.get(s, call, r.Clone(), req.MessageID)
		case int64(len(c.waiters)) >= f.Limits.QueueJobWaitsPerSessionMax:
			f.ReplyError(s, call, wire.CodeQueueFull, "queue_job_waits_per_session_max is reached")
		default:
			w := &waiter{client: c, call: s.Park(s.Hold(call)), message: m}
			w.at = now.Add(domain.Ms(int64(req.Wait)))
			f.addWaiter(w)
		}
	})
}

func (f *family) addWaiter(w *waiter) {
	if f.waiters[w.message] == nil {
		f.waiters[w.message] = list.New()
	}
	w.place = f.waiters[w.message].PushBack(w)
	w.client.waiters = append(w.client.waiters, w)
	f.wheel.Add(w)
}

func (f *family) dropWaiter(w *waiter) {
	others := f.waiters[w.message]
	others.Remove(w.place)
	if others.Len() == 0 {
		delete(f.waiters, w.message)
	}
	w.client.waiters = slices.DeleteFunc(w.client.waiters, func(other *waiter) bool { return other == w })
	f.wheel.Remove(w)
}

func (f *family) awaited(m *message) bool { return len(f.waiters) > 0 && f.waiters[m] != nil }

// answerWaiters gives the record of a job that has ended to all who wait for it.
func (f *family) answerWaiters(m *message, r *record) {
	for f.awaited(m) {
		f.answerWaiter(f.waiters[m].Front().Value.(*waiter), r)
	}
}

// answerWaiter reads and replies on a goroutine of the waiter's session.
func (f *family) answerWaiter(w *waiter, r *record) {
	f.dropWaiter(w)
	s := w.client.session
	f.Then(func() {
		s.Resume(func() {
			whole, err := f.withLastError(r)
			f.answerRecord(s, w.call, whole, err)
		})
	})
}

func (w *waiter) expire(f *family) { f.answerWaiter(w, f.recordOf(w.message)) }

// cancelWaiter ends the session's WAIT with a label, and reports whether there is one.
func (f *family) cancelWaiter(c *client, label uint64) bool {
	at := slices.IndexFunc(c.waiters, func(w *waiter) bool { return w.call.Label == label })
	if at < 0 {
		return false
	}
	w := c.waiters[at]
	f.dropWaiter(w)
	f.ReplyError(c.session, w.call, wire.CodeRequestCancelled, wire.TextCancelled)
	return true
}

// Progress notes how far the holder of a job has come.
func (d *Domain) Progress(s peer.Session, call peer.Call, r pattern.Route, req wire.QueueProgressRequestView) {
	d.Execute(s, call, store.Reading, len(req.Route)+len(req.Progress), func(f *family, now clock.Instant) {
		f.Serve(now)
		switch m := f.present(s, call, r, req.MessageID); {
		case m == nil:
		case !m.heldBy(s, req.Token, now):
			f.ReplyError(s, call, wire.CodeQueueInflightExpired, wire.TextInflightExpired)
		default:
			f.progress[m] = string(req.Progress)
			s.Reply(call, domain.Success)
		}
	})
}
