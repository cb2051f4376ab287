package queue

import (
	"cmp"
	"strconv"
	"time"

	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/backlog"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/broker/queue/internal/timer"
	"github.com/fitzwire/fitz/broker/store"
	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// attempts carries out what package outcome decides about the jobs of a family that were not
// completed. It logs their dead letters, at most queue_dead_logged_max in a second.
type attempts struct {
	timer.Deadline // the end of that second
	family         *family
	deadLetters    int // in that second
	failedSteps    int // likewise
	untakenSignals int // likewise the jobs that have completed without taking a signal
}

// fate is an outcome with its times. It is first written and then published.
type fate struct {
	outcome.Outcome
	job *backlog.Job
	to  backlog.State // ready, delayed or dead
	at  clock.Instant // the end of the delay

	shortage *backlog.Shortage // for which it waits instead of being ready, or nil
	failure  *failure          // nil unless an attempt has failed
}

// decide returns the fate of a job after an event, and changes nothing.
func (a *attempts) decide(j *backlog.Job, e outcome.Event) fate {
	f := a.family
	if j.CancelRequested() {
		e.Cancel = outcome.GracefulCancel{Withdrawn: f.isWithdrawn(j), Interrupted: j.Run().Interrupted, Pending: f.Flows.CancelPending(j)}
	}
	x := fate{Outcome: f.Jobs.Decide(j, e), job: j, to: backlog.Ready}
	if ms := x.Delay.Milliseconds(); x.Jitter {
		x.Delay = domain.Ms(ms - int64(f.token()%uint64(ms/2+1)))
	}
	if x.Requeue {
		x.Details = f.Jobs.Requeued(x.Details, x.Delay)
	}
	if x.DeadOf != "" {
		x.to = backlog.Dead
	} else if x.Delay != 0 {
		x.to, x.at = backlog.Delayed, f.Clock.Now().Add(x.Delay)
	}
	return x
}

// write adds a fate to a batch, and gives a death its time. A job that has expired died then, even if
// the broker was down.
func (a *attempts) write(batch *store.Batch, x *fate) {
	f, j := a.family, x.job
	if x.to == backlog.Dead {
		f.Jobs.PassPlace(batch, j)
		x.Details = j.DeadDetails(x.Details)
		j.ReleaseUniqueKey()
		d, extras := *x.Details, *x.Details.Extras()
		extras.DeadMs = clock.Latest(f.Clock, f.Clock.Wall()).UnixMilli()
		if x.DeadOf == outcome.DeadOfExpiry {
			extras.DeadMs = min(extras.DeadMs, j.SentMs()+d.LifetimeMs)
		}
		d.SetExtras(extras)
		x.Details = &d
	}
	f.storeFailure(batch, x)
	j.Save(batch, x.to, x.Details)
	if x.to == backlog.Dead && f.Flows.Node(j.ID) != nil {
		f.Jobs.NoteDying(j, x.Details)
	}
	f.streamDeath(batch, x)
	if x.Reason != "" && x.Details.ReasonBytes > 0 && !j.Erased() {
		batch.Set(rows.ReasonKey(f.Number, j.ID), []byte(x.Reason))
	}
}

// publish moves a job to its fate. The step ends with announce.
func (a *attempts) publish(x fate) {
	f, j := a.family, x.job
	if x.shortage != nil && x.to == backlog.Ready {
		f.waitForRoom(x)
	} else {
		f.Jobs.Return(j, x.to, x.Details, x.at)
	}
	f.Flows.Observe(j)
	if x.to != backlog.Dead {
		return
	}
	a.reportDead(x)
	if f.waiters.await(j) {
		f.waiters.answer(j, f.RecordOf(j))
	}
}

// end carries out an event that no request waits for. Its write is buffered, so a crash can forget it.
func (a *attempts) end(j *backlog.Job, e outcome.Event) {
	var batch store.Batch
	a.endIn(&batch, j, e)
	a.family.submitBuffered(batch)
}

// endIn is end with the caller's batch. Only a cancellation, or a death that the job's group, its unique
// key, a step or a WAIT would see, is synced first: the job could otherwise run again after them.
func (a *attempts) endIn(batch *store.Batch, j *backlog.Job, e outcome.Event) {
	f, x := a.family, a.decide(j, e)
	x.failure = f.lostAttempt(j, e.Kind)
	if x.Lost {
		f.domain.metrics.LostTotal.Inc()
	}
	if x.Cancel || x.to == backlog.Dead && (j.Chained() || f.waiters.await(j) || f.isNamed(j)) {
		changes := &settlements{}
		changes.fail(f, x)
		changes.submit(f)
		return
	}
	if e.Kind != outcome.Released || j.Kept() || x.to == backlog.Dead { // otherwise its row is still right
		a.write(batch, &x)
	}
	a.publish(x)
}

// expire ends the reservation, the lifetime or the delay of a job, or the stay of a dead letter.
func (a *attempts) expire(j *backlog.Job) {
	switch f := a.family; {
	case j.State().Held() && j.Orphaned():
		a.lose(j, outcome.SessionEnded, f.Jobs.AssignBlame(j))
	case j.State().Held():
		a.lose(j, outcome.ReservationExpired, f.Jobs.AssignBlame(j))
	case j.State() == backlog.Dead:
		if f.Jobs.DeadLetterExpired(j) && !f.spareForFlow(j) {
			f.domain.metrics.DeadLettersExpiredTotal.Inc()
			var batch store.Batch
			x := f.remove(&batch, j, ending{state: wire.QueueJobStateCancelled, forget: true})
			f.Submit(batch, store.Buffered, func() { x.publish(f) })
		}
	case j.Expired(f.Clock.Now()):
		a.end(j, outcome.Event{Kind: outcome.LifetimeEnded})
	default:
		f.Jobs.EndDelay(j)
		f.Flows.Observe(j)
	}
}

// abandon handles a reservation whose session has ended. A kept or exclusive one lasts until its token
// ends it, or it expires. An orderly close proves that the program has finished with a job that it took
// without a handler, but a worker's handler may have outlasted that close.
func (a *attempts) abandon(j *backlog.Job, orderly bool) {
	f, blame := a.family, backlog.Blameless
	if !f.drains() {
		blame = f.Jobs.AssignBlame(j)
	}
	if finished := orderly && !j.Settles(); j.Kept() || j.MayRunUnstored() && !finished {
		f.Jobs.Orphan(j, blame, f.workerOf(j))
	} else {
		a.lose(j, outcome.SessionEnded, blame)
	}
}

// lose ends a reservation that its holder has not ended.
func (a *attempts) lose(j *backlog.Job, kind outcome.Kind, blame backlog.Blame) {
	if j.State() == backlog.Stub {
		a.family.endStub(j, j.Token())
		return
	}
	a.family.domain.metrics.ReturnedTotal.Inc()
	if blame == backlog.Blameless || j.Erased() {
		kind = outcome.Released
	}
	a.end(j, outcome.Event{Kind: kind, Alone: blame == backlog.Alone})
}

// replacedJobs cancels the jobs that a start or a takeover has found waiting in front of their
// successors, one slice at a time. It is a timer, because loading writes nothing.
type replacedJobs struct {
	timer.Deadline
	family *family
}

// cancelReplaced starts that task, if there are such jobs.
func (a *attempts) cancelReplaced() {
	if f := a.family; len(f.Jobs.ReplacedWaiting(1)) > 0 {
		f.Wheel.Add(&replacedJobs{family: f})
	}
}

// Expire is part of timer.Task.
func (s *replacedJobs) Expire() {
	f := s.family
	jobs := f.Jobs.ReplacedWaiting(bounds.StorageSliceMax)
	for _, j := range jobs {
		f.attempts.end(j, outcome.Event{Kind: outcome.Released})
	}
	if len(jobs) == bounds.StorageSliceMax {
		f.Wheel.Set(s, f.Clock.Now().Add(time.Millisecond)) // others get the lock meanwhile
	}
}

// reportDead counts and logs a new dead letter. Route and reason are attributes, which the log's
// handler quotes.
func (a *attempts) reportDead(x fate) {
	f := a.family
	f.domain.metrics.DeadLettersTotal.WithLabelValues(x.DeadOf).Inc()
	if a.countLine(&a.deadLetters) {
		f.Then(func() {
			f.Log.Warn("dead letter", "family", f.Number, "route", x.job.Queue.Route.Text(),
				"id", strconv.FormatUint(x.job.ID, 10), "cause", x.DeadOf, "attempts", x.Details.Attempts,
				"reason", cmp.Or(x.Details.Cause.String(), x.Reason))
		})
	}
}

// reportFailedStep logs a step's failure that a handler has caught. Its job may complete, and then leaves no other trace.
func (a *attempts) reportFailedStep(j *backlog.Job, reason string) {
	if f := a.family; a.countLine(&a.failedSteps) {
		f.Then(func() {
			f.Log.Warn("failed step", "family", f.Number, "route", j.Queue.Route.Text(), "id", strconv.FormatUint(j.ID, 10),
				"reason", reason)
		})
	}
}

// reportUntakenSignals logs the signals that a completed job leaves behind. Their senders were told that they are stored.
func (a *attempts) reportUntakenSignals(j *backlog.Job) {
	f := a.family
	if steps := f.Flows.Untaken(j.ID); len(steps) > 0 && a.countLine(&a.untakenSignals) {
		first, count := steps[0], len(steps)
		f.Then(func() {
			f.Log.Warn("a job has completed without taking a signal", "family", f.Number, "route", j.Queue.Route.Text(),
				"id", strconv.FormatUint(j.ID, 10), "step", first, "count", count)
		})
	}
}

// countLine counts an event of this second, and reports whether it gets a log line of its own.
func (a *attempts) countLine(count *int) bool {
	if !a.Links().Filed() {
		a.family.Wheel.Set(a, a.family.Clock.Now().Add(time.Second))
	}
	*count++
	return *count <= bounds.QueueDeadLoggedMax
}

// Expire logs how many of those events got no log line of their own.
func (a *attempts) Expire() {
	if f, count := a.family, a.deadLetters-bounds.QueueDeadLoggedMax; count > 0 {
		f.Then(func() { f.Log.Warn("more dead letters", "family", f.Number, "count", count) })
	}
	if f, count := a.family, a.failedSteps-bounds.QueueDeadLoggedMax; count > 0 {
		f.Then(func() { f.Log.Warn("more failed steps", "family", f.Number, "count", count) })
	}
	if f, count := a.family, a.untakenSignals-bounds.QueueDeadLoggedMax; count > 0 {
		f.Then(func() { f.Log.Warn("more jobs have not taken a signal", "family", f.Number, "count", count) })
	}
	a.deadLetters, a.failedSteps, a.untakenSignals = 0, 0, 0
}

// FlushLog logs the counts of dead letters that are still held back. It is for the end of the broker.
func (d *Domain) FlushLog() {
	for _, f := range d.families() {
		f.Do(f.attempts.Expire)
	}
}
