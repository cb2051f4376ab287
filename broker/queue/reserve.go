package queue

import (
	"slices"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/peer"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/matching"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/state"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/pattern"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Reserve replies with ready jobs, and may wait for the first.
func (d *Domain) Reserve(s peer.Session, call peer.Call, sel pattern.Selector, req wire.QueueReserveRequestView) {
	d.request(s, call, sel, newRequest(req.Reservation, req.Batch, req.Wait))
}

// Take is Reserve with a reply that has the history of each job.
func (d *Domain) Take(s peer.Session, call peer.Call, sel pattern.Selector, req wire.QueueTakeRequestView) {
	r := newRequest(req.Reservation, req.Batch, req.Wait)
	r.Terms, r.Takes, r.ShowsLimit = termsOf(s, req.Settles), domain.Takes(s, req.Attachments), s.Wants(wire.CapJobControl)
	r.ShowsNames = s.Wants(wire.CapJobSteering)
	d.request(s, call, sel, r)
}

func newRequest(reservationSecs uint64, batch uint32, waitSecs uint64) *matching.Request {
	wait := rows.Seconds(min(waitSecs, bounds.QueueWaitSecsMax))
	return &matching.Request{Reservation: rows.Seconds(reservationSecs), Batch: max(int(batch), 1), Wait: wait}
}

// request executes a RESERVE or TAKE. It needs a store that takes changes, because the end of each
// reservation may be one.
func (d *Domain) request(s peer.Session, call peer.Call, sel pattern.Selector, r *matching.Request) {
	own := sel.Clone()
	if d.Budget.Flows().Stored > 0 { // the delivery of a child books its result
		measureStorage(d, s.Family())
	}
	d.Execute(s, call, store.Removing, len(sel.Text()), func(f *family, now clock.Instant) {
		f.Serve(now)
		r.Worker, r.Call = f.Matcher.Worker(s), s.Hold(call)
		r.Start(own)
	})
}

// Cancel ends a request that waits, and reports whether there was one (W-72).
func (d *Domain) Cancel(s peer.Session, call peer.Call) (cancelled bool) {
	d.With(s.Family(), func(f *family) { cancelled = f.Matcher.Worker(s).Cancel(call.Label) || f.waiters.cancel(s, call.Label) })
	return cancelled
}

// Closing notes that the session's client closes in good order, so that its end frees the jobs that it has received
// . They are not freed here, because a request of this session that is still parked would get them again.
func (d *Domain) Closing(s peer.Session, call peer.Call, _ wire.QueueClosingRequestView) {
	d.Execute(s, call, store.Reading, 0, func(f *family, _ clock.Instant) {
		f.Matcher.Worker(s).Closing = true
		f.Hold(s, call).Reply(domain.Encode(&wire.QueueClosingReply{}))
	})
}

// termsOf returns the terms of a session's reservations. Clients before release 0.3.0 lack job_control.
func termsOf(s peer.Session, settles bool) outcome.Terms {
	switch {
	case !settles:
		return 0
	case s.Wants(wire.CapJobStarts):
		return outcome.EndsWithSettle | outcome.KeepsLast
	case s.Wants(wire.CapJobControl):
		return outcome.EndsWithSettle | outcome.RisksOwnLast
	}
	return outcome.EndsWithSettle
}

// grant is matching.Env.Deliver.
func (f *family) grant(r *matching.Request, only *backlog.Queue, waited time.Duration) bool {
	taken, cutShort := f.pick(r, only)
	if len(taken) == 0 && !cutShort {
		return false
	}
	if f.Jobs.HasUrgent() || slices.ContainsFunc(taken, func(x reservation) bool { return x.Job.Queue.Steered() }) {
		f.deliverOnceDurable(r, taken, waited)
		return true
	}
	reply := func() { f.deliver(r, taken, waited) }
	if r.Waited() { // this may be the goroutine of the store, of the domain or of another session
		f.Then(func() { r.Worker.Session.Resume(reply) })
	} else {
		f.Then(reply)
	}
	return true
}

// deliverOnceDurable delivers after an fsync, so that no crash grants the tokens of a slow rate again,
// or undoes the steering that has put these jobs first (ST-04). It leaves out the jobs whose reservations have
// ended meanwhile.
func (f *family) deliverOnceDurable(r *matching.Request, taken []reservation, waited time.Duration) {
	f.Submit(throttleRows(f.Jobs.SaveUrgent), 0, func() {
		standing := slices.DeleteFunc(taken, func(x reservation) bool { return !x.stands() })
		f.Then(func() { r.Worker.Session.Resume(func() { f.deliver(r, standing, waited) }) })
	})
}

// reservation is a job on its way to a session.
type reservation struct {
	state.Snapshot
	token        uint64
	attemptLimit uint32 // 0 if there is none to report
	keepFirst    bool   // it is marked as a last attempt
	ahead        bool   // the bodies behind it are read with its own
}

// stands reports whether the reservation has not ended. It needs the lock.
func (x *reservation) stands() bool { return x.Job.State().Held() && x.Job.Token() == x.token }

// pick reserves the jobs of a reply, from each queue once in a round. It sets aside those
// that the session must not get, and is cut short after a slice of them.
func (f *family) pick(r *matching.Request, only *backlog.Queue) (taken []reservation, cutShort bool) {
	now, room, passed := f.Clock.Now(), replyRoom(r), 0
	for want := min(r.Batch, r.Worker.Credit()); len(taken) < want && passed < bounds.StorageSliceMax; {
		q := only
		if q == nil {
			q = f.Jobs.NextReady(r.Selector(), r.Takes)
		}
		if q == nil || !q.HasReady(r.Takes) {
			break
		}
		j := q.FirstReady(r.Takes)
		f.domain.metrics.ExaminedTotal.Inc()
		if f.setAside(r.Worker, r.Terms, j, now) {
			passed++
			continue
		}
		booking, admitted := f.claimResultRoom(j)
		if !admitted {
			passed++
			continue
		}
		x, limit, terms := reservation{Snapshot: state.SnapshotOf(j)}, j.AttemptLimit(), r.Terms
		if r.ShowsLimit {
			x.attemptLimit = limit
		}
		x.keepFirst = terms.Has(outcome.KeepsLast) && outcome.OnLastAttempt(j.Details, limit)
		if x.keepFirst || terms.Has(outcome.KeepsLast) && r.Reservation > bounds.QueueResumeMs*time.Millisecond {
			terms |= outcome.AwaitsKeep // a worker keeps a long reservation first without being told
		}
		size, _ := x.size(r)
		if room -= size; room < 0 {
			break
		}
		x.token, x.ahead = f.token(), j.LeadsRun(state.ReadAhead) && j.Size <= bounds.QueueCacheBodyMax
		taken = append(taken, x)
		f.Jobs.Reserve(j, r.Worker.Session.Number(), x.token, terms, now, r.Reservation)
		f.book(j, booking)
		f.stays.noteDelivery(j, r)
		f.sendWaits.noteDelivery(j)
		if r.Routed() {
			q.Rotate(r.Takes)
		}
	}
	if len(taken) > 0 {
		f.patrol.start()
	}
	return taken, passed == bounds.StorageSliceMax
}

// book gives a job that was just reserved the room that was claimed for its result.
func (f *family) book(j *backlog.Job, booking backlog.Booking) {
	if booking.Flow != 0 {
		j.Book(booking)
		f.ReportIndex()
	}
}

// setAside takes a ready job out of a request's way, if it has expired before its timer has fired,
// must not be redelivered, is about to be cancelled with its flow, is blocked by a review that has not
// reached it, or would be the session's second suspect.
func (f *family) setAside(w *matching.Worker, terms outcome.Terms, j *backlog.Job, now clock.Instant) bool {
	switch {
	case j.Expired(now):
		f.attempts.end(j, outcome.Event{Kind: outcome.LifetimeEnded})
	case f.Jobs.UnconfirmedTooOften(j): // its last count arrived while another outcome was being stored
		f.attempts.end(j, outcome.Event{Kind: outcome.Unconfirmed})
	case j.HasSuccessor() && !j.Overtaken(), f.isWithdrawn(j): // after a start, before cancelReplaced has reached it
		f.attempts.end(j, outcome.Event{Kind: outcome.Released})
	case f.awaitsCancellation(j): // to cancel it here would make dead letters of the jobs that wait for it
		f.Jobs.Return(j, backlog.Delayed, f.Jobs.Requeued(j.Details, time.Second), now.Add(time.Second))
	case f.Jobs.BlockEarly(j):
	case terms.Has(outcome.EndsWithSettle) && outcome.Suspect(j.Details) && w.Held.HasSuspect():
		f.attempts.publish(f.attempts.decide(j, outcome.Event{Kind: outcome.SecondSuspect})) // not worth a write
	default:
		return false
	}
	return true
}
