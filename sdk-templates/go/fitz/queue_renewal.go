package fitz

import (
	"errors"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// renewal is the part of a consumer that stores and renews the reservations of running handlers, and cancels a handler
// before its reservation can have expired. All jobs share one timer, so that a short job costs none.
type renewal struct {
	reservation time.Duration // that is asked for: the option, or more after a stall

	timer    Timer
	reviewAt time.Duration // when the timer fires; never if there is none

	leaving *session      // the last one that got GOAWAY
	parted  chan struct{} // closed when the consumer needs that session no more; nil: not waited for
}

// jobRenewal is the state of a job's KEEPs.
type jobRenewal struct {
	keepAt   time.Duration // when the next one is due
	keeping  bool          // one is in flight
	keptIn   *session      // where the last one was sent
	partedIn *session      // where one was sent after GOAWAY
	kept     bool          // one has succeeded, so the reservation outlasts its session
	lost     bool          // the reservation may have ended
	failures int           // in a row

	timed   bool          // the next one waits only for the timer, not for the broker
	timedAt time.Duration // when that was last seen

	firstKeep chan struct{} // closed when one has succeeded; nil if the handler does not wait for that
	unstarted bool          // the handler still waits

	committing int   // requests in flight that may end the reservation: commits and AWAITs
	rejection  error // of a KEEP, which such a request may have caused
}

var errReservationLost = errors.New("the reservation of the message may have ended")

// renews reports whether the job's reservation is to be renewed.
func (j *job) renews() bool { return !j.decided && !j.lost && !j.closed && j.rejection == nil }

// lose cancels a handler whose message another consumer may get.
func (j *job) lose(cause error) {
	j.lost = true
	j.cancel(cause)
}

// keepsFirst reports whether a job needs a KEEP before its handler starts: it is on its last attempt, or its
// reservation would end with the session, or is still that from before a stall. The lock is held.
func (k *QueueConsumer) keepsFirst(j *job) bool {
	long := k.reservation > bounds.QueueResumeMs*time.Millisecond
	return j.keepFirst || long || j.reservation < k.reservation
}

// awaitFirstKeep waits until a job's reservation is stored, and starts its time limit. It fails if the job is cancelled.
func (k *QueueConsumer) awaitFirstKeep(j *job) error {
	select {
	case <-j.firstKeep:
	case <-j.ctx.Done():
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if err := j.ctx.Err(); err != nil {
		return err
	}
	j.since, j.unstarted = k.engine.clock.Now(), false
	k.arm(k.timeoutAt(j), j.since)
	return nil
}

// arm makes sure that a review happens no later than due. The lock is held.
func (k *QueueConsumer) arm(due, now time.Duration) {
	if due >= k.reviewAt || k.ended {
		return
	}
	k.disarm()
	k.timer, k.reviewAt = k.engine.clock.AfterFunc(max(due-now, 0), k.lockAndReview), due
}

func (k *QueueConsumer) disarm() {
	if k.timer != nil {
		k.timer.Stop()
	}
	k.timer, k.reviewAt = nil, never
}

func (k *QueueConsumer) lockAndReview() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.review()
}

// review does for every job what the time and the client's session call for, and sets the timer. The lock is held.
func (k *QueueConsumer) review() {
	s, now, due := k.engine.live(), k.engine.clock.Now(), never
	for j := range k.running {
		k.reviewStall(j, now)
		due = min(due, k.reviewPace(j, now), k.reviewTimeout(j, now), k.reviewReservation(j, s, now))
	}
	k.disarm()
	k.arm(min(due, k.reviewStuck(now)), now)
	k.reviewBuffer(now)
	notify(k.wake)
}

// reviewPace notes that a handler is too slow for prefetching, or returns when it will be.
func (k *QueueConsumer) reviewPace(j *job, now time.Duration) time.Duration {
	if due := j.since + sdk.DefaultQueueKeepAfter; now < due {
		return due
	}
	if !j.slow {
		j.slow = true
		k.slow++
	}
	return never
}

// reviewReservation cancels the handler or sends a KEEP if that is due, and returns when to look again. s is the
// client's session, or nil.
func (k *QueueConsumer) reviewReservation(j *job, s *session, now time.Duration) time.Duration {
	j.timed = false
	if j.decided || j.lost {
		return never
	}
	// A KEEP in flight may have been answered just before its session ended. Its result follows at once.
	if now >= j.deadline || !j.kept && !j.keeping && j.session != s {
		j.lose(errReservationLost)
		// Closing uses no attempt, but an expiry would. Until then the handler keeps its place in its group.
		if j.closed && now >= j.deadline {
			k.settleCancelled(j)
		}
		return never
	}
	if !j.renews() || j.keeping || s == nil {
		return j.deadline
	}
	resumes, parts := j.kept && j.keptIn != s, k.leaving == s && j.partedIn != s
	if now < j.keepAt && !resumes && !parts {
		j.timed, j.timedAt = true, now
		return min(j.keepAt, j.deadline)
	}
	j.keeping, j.keptIn = true, s
	if parts {
		j.partedIn = s
	}
	reservation := k.reservation
	k.requests.Go(func() { k.keep(j, s, now, reservation) })
	return j.deadline
}

// keep sends one KEEP, no earlier than sent, and acts on its result.
func (k *QueueConsumer) keep(j *job, s *session, sent, reservation time.Duration) {
	c := k.engine
	var reply wire.QueueKeepReply
	err := c.askVia(k.life, s, &sdk.QueueKeepOperation, j.route, &wire.QueueKeepRequest{
		Route: j.route, MessageID: j.id, Token: j.token, Reservation: uint64(reservation / time.Second),
	}, &reply)
	k.mu.Lock()
	defer k.mu.Unlock()
	defer k.review()
	j.keeping = false
	now := c.clock.Now()
	switch {
	case j.decided || j.lost || now >= j.deadline: // a late answer changes nothing
	case err == nil:
		if j.firstKeep != nil && !j.kept {
			close(j.firstKeep)
		}
		granted := min(sdk.Time(reply.Granted, 1), never/4)
		j.kept, j.failures, j.deadline = true, 0, expiry(sent, granted)
		j.keepAt = sent + min(min(granted, reservation)/sdk.DefaultRenewFraction, sdk.DefaultQueueRenewMax)
	case s.hasEnded() && !meaningOf(err).fromBroker: // the next session resumes it, if it was kept
	case passes(err):
		k.alert(Event{Name: sdk.EventQueueRequestFailed, Route: j.route, Err: err})
		j.keepAt = now + c.delay(sdk.DefaultRetryBackoff, j.failures)
		j.failures++
	default:
		j.rejection = err
		k.reviewRejection(j)
	}
}

// reviewRejection cancels a handler whose KEEP was rejected, unless its own commit or AWAIT has ended the reservation or
// may have done so. The lock is held.
func (k *QueueConsumer) reviewRejection(j *job) {
	if j.rejection != nil && j.committing == 0 && !j.decided && !j.lost {
		k.alert(Event{Name: sdk.EventQueueRequestFailed, Route: j.route, Err: j.rejection})
		j.lose(j.rejection)
	}
}

// part prepares for leaving a session that takes no more messages: it releases the buffer and sends a KEEP for every
// running handler. The channel is closed when those, the cancelled TAKE and all outcomes are answered.
func (k *QueueConsumer) part(s *session) <-chan struct{} {
	k.mu.Lock()
	defer k.mu.Unlock()
	parted := make(chan struct{})
	k.leaving, k.parted = s, parted
	k.review()
	k.checkParted()
	return parted
}

// checkParted closes the channel of part if nothing is left to wait for. The lock is held.
func (k *QueueConsumer) checkParted() {
	if k.parted == nil || k.taking || len(k.unanswered) > 0 {
		return
	}
	for j := range k.running {
		if j.renews() && (j.keeping || j.partedIn != k.leaving) {
			return
		}
	}
	close(k.parted)
	k.parted = nil
}
