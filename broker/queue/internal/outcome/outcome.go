// Package outcome decides what becomes of a job that was not completed. [Decide] is a pure function
// of the job, its effective options and an event, and every such end of an attempt goes through it.
// It takes constant time and no lock. Its caller adds the clock, the jitter and the writes.
//
// A loss is a reservation that ends with its session, or that expires although it was to end with
// SETTLE. A crash and a network reset look alike, and a job that kills its worker takes the others
// with it. So the first losses use an attempt only of a job that was held alone. After
// queue_suspect_losses a job is a suspect: it backs off, no session holds two, and every further
// loss uses an attempt.
//
// The last attempt is different, because its loss is final. A worker stores that reservation before
// it starts the handler, so the broker knows whether the job has had its run.
//
// A retry is unconfirmed if its handler returned without an error after it was cancelled, so the job
// may have finished. A job that always does so would repeat its effects forever, and becomes a dead
// letter after queue_unconfirmed_max such retries.
//
// A job that its worker cannot decode has failed like any other, because a newer worker may succeed.
// Without a limit of attempts, it becomes a dead letter after queue_undecodable_ms of that.
package outcome

import (
	"cmp"
	"math"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// Terms are what the broker knows about the holder of a reservation. They decide what its loss costs.
type Terms uint8

const (
	EndsWithSettle Terms = 1 << iota // so an expiry is a loss
	RisksOwnLast                     // any loss uses the last of a job's own attempts, as release 0.3.0 promises
	KeepsLast                        // a last attempt starts with its KEEP
	AwaitsKeep                       // this handler does not run unless the reservation is kept
	// Sessionless means that the worker has a session only during each request. It changes no outcome.
	Sessionless
	Suspended // the reservation has ended with a wait for a step; it changes no outcome
)

// Has reports whether a term applies.
func (t Terms) Has(term Terms) bool { return t&term != 0 }

// Job is the state of a job when the event happens.
type Job struct {
	*rows.Details
	Terms        Terms
	Kept         bool // its reservation is stored
	Overdue      bool // its lifetime has ended
	HasSuccessor bool // a newer job has its unique key
	Unconfirmed  bool // it has had queue_unconfirmed_max unconfirmed retries
}

// Suspect reports whether a job was lost so often that it may be what kills its workers.
func Suspect(d *rows.Details) bool { return d.Losses >= bounds.QueueSuspectLosses }

// Options are a job's effective options: its own, else its policy's, else the broker's.
type Options struct {
	MaxAttempts                  uint32 // the attempt whose failure makes a dead letter; 0 for none
	FirstBackoff, LongestBackoff time.Duration
	LenientLosses                bool          // a shared loss spares the last attempt too
	UndecodableFor               time.Duration // how long a job without MaxAttempts may fail to decode
}

// Effective returns the options of a job.
func Effective(d *rows.Details, p *rows.Policy, l *bounds.Limits) Options {
	return Options{
		MaxAttempts: AttemptLimit(d, p, l), LenientLosses: l.QueueLenientLosses != 0,
		FirstBackoff:   domain.Ms(cmp.Or(int64(p.FirstBackoff), l.QueueBackoffFirstMs)),
		LongestBackoff: domain.Ms(cmp.Or(int64(p.LongestBackoff), max(l.QueueBackoffMaxMs, int64(p.FirstBackoff)))),
		UndecodableFor: domain.Ms(l.QueueUndecodableMs),
	}
}

// AttemptLimit returns only MaxAttempts of Effective, which each delivery needs.
func AttemptLimit(d *rows.Details, p *rows.Policy, l *bounds.Limits) uint32 {
	return cmp.Or(d.MaxAttempts, p.MaxAttempts, uint32(min(l.QueueAttemptsMax, math.MaxUint32)))
}

// KeepFinishedMs returns for how long a job's record stays: its own time, else its policy's, else the
// default that it was sent with, else that of keep_history.
func KeepFinishedMs(d *rows.Details, p *rows.Policy) int64 {
	x := d.Extras()
	if x.HasKeep && !x.KeepIsDefault {
		return x.KeepMs
	}
	keepMs := cmp.Or(int64(p.KeepFinished), x.KeepMs)
	if keepMs == 0 && p.KeepHistory {
		return bounds.QueueHistoryKeepMs
	}
	return keepMs
}

// OnLastAttempt reports whether another used attempt makes a job a dead letter.
func OnLastAttempt(d *rows.Details, limit uint32) bool { return limit > 0 && d.Attempts >= limit-1 }

// Kind is what has happened to a job.
type Kind uint8

const (
	Released           Kind = iota // its reservation ends as if it had not been made
	Retried                        // its handler has failed
	Undecodable                    // its worker cannot decode it
	Rejected                       // its handler has failed for good
	Snoozed                        // its handler wants it later
	SessionEnded                   // under its reservation
	ReservationExpired             // while its session lived
	LifetimeEnded                  // while it waited
	Corrupt                        // its rows cannot be read
	Unconfirmed                    // it has reached queue_unconfirmed_max while it waited
	SecondSuspect                  // the next worker already holds a suspect
	Buried                         // by an operator, while it waited
	StepBroken                     // a job of the step for which it waits is dead or cancelled
	StepLost                       // the step for which it waits has no row
	HandlerUnfit                   // its handler cannot read one of its steps, which is not the job's failure
	Diverged                       // its run has not repeated the calls in its flow's journal
)

// Event is a Kind with its circumstances.
type Event struct {
	Kind     Kind
	Alone    bool   // the session that lost the job held no other
	Reason   string // from the worker
	NoRoom   bool   // for the reason; workers must be able to go on in full storage (ST-06)
	Delay    time.Duration
	HasDelay bool      // otherwise a retry backs off
	At       time.Time // of Undecodable, by the broker's clock

	Uncounted bool // the data format has no count for Diverged
	Cancel    GracefulCancel
}

// GracefulCancel says what a job's cancel request means for the end of its run.
type GracefulCancel struct {
	Withdrawn   bool // the job has nothing to clean up
	Interrupted bool // the request came during this run
	Pending     bool // the handler has not got it
}

// Why a job is dead, in the log and the metric.
const (
	DeadOfAttempts    = "attempts"
	DeadOfRejection   = "rejected"
	DeadOfExpiry      = "expired"
	DeadOfCorruption  = "corrupt"
	DeadOfUnconfirmed = "unconfirmed"
	DeadOfUndecodable = "undecodable"
	DeadOfOperator    = "operator"
	DeadOfStep        = "dependency"
)

// Outcome is what becomes of a job. Unless it says otherwise, the job is ready at its old position.
type Outcome struct {
	Details *rows.Details // the job's next ones
	Cancel  bool          // it gives way to its successor or its cancel request, and nothing else applies
	DeadOf  string        // why it becomes a dead letter instead of being redelivered, if it does
	Requeue bool          // it goes behind all that is ready after Delay
	Delay   time.Duration
	Jitter  bool   // Delay is to be shortened at random, by up to half
	Reason  string // from a worker, if it is new
	Lost    bool   // the event counts as a loss
}

// Decide returns the outcome of an event. It changes none of its arguments.
func Decide(j Job, o Options, e Event) Outcome {
	x := Outcome{Details: j.Details}
	if e.Kind != Released {
		x.Details = new(*j.Details)
	}
	switch e.Kind {
	case Retried, Undecodable, Rejected, Snoozed:
		x.settle(o, e)
	case SessionEnded, ReservationExpired:
		x.lose(j, o, e)
	case Corrupt: // it uses no attempt, and can be retried if the disk recovers
		x.bury(DeadOfCorruption, rows.Unreadable)
	case Unconfirmed:
		if !e.NoRoom {
			x.Reason = e.Reason
		}
	case Buried:
		x.buryByOperator(e)
	case StepBroken, StepLost:
		x.buryForStep(e)
	case HandlerUnfit:
		x.Requeue, x.Delay = true, e.Delay
		if !e.NoRoom {
			x.Reason, x.Details.Cause, x.Details.ReasonBytes = e.Reason, rows.NoCause, uint16(len(e.Reason))
		}
	case Diverged:
		x.diverge(e)
	case SecondSuspect:
		x.Requeue, x.Delay, x.Jitter = true, domain.Ms(bounds.QueueSuspectDelayMs), true
	}
	switch {
	case (j.HasSuccessor || e.Cancel.Withdrawn) && e.Kind != Corrupt: // an operator must learn of corruption
		return Outcome{Cancel: true, Lost: x.Lost}
	case x.DeadOf == DeadOfAttempts && e.Cancel.Interrupted && (x.Lost || e.Cancel.Pending):
		return Decide(j, o, Event{Kind: Snoozed}) // the clean-up gets a run of its own
	case x.DeadOf != "":
	case e.Kind == LifetimeEnded, j.Overdue && e.Kind != Unconfirmed:
		x.Requeue, x.Delay, x.Jitter = false, 0, false
		x.bury(DeadOfExpiry, rows.LifetimeEnded)
	case j.Unconfirmed:
		x.buryUnconfirmed()
	}
	x.endDivergences(j.Details, e.Kind)
	return x
}

// settle handles a retry, reject or snooze.
func (x *Outcome) settle(o Options, e Event) {
	undecodableFor := x.noteDecoding(e)
	if e.Kind == Snoozed {
		x.Requeue, x.Delay = true, e.Delay
		return
	}
	cause := rows.NoCause
	if x.Reason = e.Reason; e.NoRoom && e.Reason != "" {
		cause, x.Reason = rows.ReasonDropped, ""
	}
	last := OnLastAttempt(x.Details, o.MaxAttempts)
	x.useAttempt(cause)
	switch {
	case e.Kind == Rejected:
		x.DeadOf = DeadOfRejection
	case last:
		x.DeadOf = DeadOfAttempts
	case e.Kind == Undecodable && o.MaxAttempts == 0 && undecodableFor >= o.UndecodableFor:
		x.DeadOf = DeadOfUndecodable
	case e.HasDelay:
		x.Requeue, x.Delay = true, e.Delay
	default:
		x.backOff(o)
	}
}

// noteDecoding records since when a job does not decode, and returns how long that has lasted. Any
// other outcome of a handler shows that it decodes. A clock that steps back starts the time again.
func (x *Outcome) noteDecoding(e Event) (lasted time.Duration) {
	extras := *x.Details.Extras()
	if e.Kind == Undecodable {
		now := uint32(min(max(e.At.Unix(), 1), math.MaxUint32))
		extras.Undecodable = min(cmp.Or(extras.Undecodable, now), now)
		lasted = time.Duration(now-extras.Undecodable) * time.Second
	} else {
		extras.Undecodable = 0
	}
	x.Details.SetExtras(extras)
	return lasted
}

// lose handles a reservation that its holder has not ended.
func (x *Outcome) lose(j Job, o Options, e Event) {
	d, cause := x.Details, rows.ReservationExpired
	if e.Kind == SessionEnded {
		cause = rows.SessionEnded
	}
	x.Lost = j.Terms.Has(EndsWithSettle) || e.Kind == SessionEnded
	if x.Lost && !Suspect(d) {
		d.Losses++
	}
	last := OnLastAttempt(d, o.MaxAttempts)
	used := lossUsesAttempt(j, o, e.Alone, last)
	if used {
		x.useAttempt(cause)
	} else if d.LastErrorBytes() == 0 {
		d.Cause = cause
	}
	if used && last {
		x.DeadOf = DeadOfAttempts
	} else if x.Lost && Suspect(d) {
		x.backOff(o)
	}
}

// lossUsesAttempt reports whether such a reservation counts as an attempt.
func lossUsesAttempt(j Job, o Options, alone, last bool) bool {
	switch {
	case !j.Terms.Has(EndsWithSettle): // clients of RESERVE let a reservation expire as their own backoff
		return true
	case last && j.Terms.Has(KeepsLast) && !j.Kept:
		return false
	case alone || Suspect(j.Details):
		return true
	}
	mayHaveRun := j.Terms.Has(KeepsLast) || j.Terms.Has(RisksOwnLast) && j.MaxAttempts > 0
	return last && mayHaveRun && !o.LenientLosses
}

func (x *Outcome) useAttempt(cause rows.Cause) {
	d := x.Details
	d.Attempts = min(d.Attempts, math.MaxUint32-1) + 1
	d.Cause, d.ReasonBytes = cause, uint16(len(x.Reason))
}

// backOff requeues the job after a delay that doubles with each used attempt.
func (x *Outcome) backOff(o Options) {
	delay := o.FirstBackoff
	for n := uint32(1); n < x.Details.Attempts && delay < o.LongestBackoff; n++ {
		delay += min(delay, o.LongestBackoff-delay)
	}
	x.Requeue, x.Delay, x.Jitter = true, min(delay, o.LongestBackoff), true
}

// bury makes a dead letter whose last error is the broker's.
func (x *Outcome) bury(deadOf string, cause rows.Cause) {
	d := *x.Details
	d.Cause, d.ReasonBytes = cause, 0
	x.DeadOf, x.Details = deadOf, &d
}

// buryUnconfirmed makes a dead letter that keeps its last error, unless there is a new reason.
func (x *Outcome) buryUnconfirmed() {
	d := *x.Details
	if x.Reason != "" {
		d.Cause, d.ReasonBytes = rows.NoCause, uint16(len(x.Reason))
	} else if d.LastErrorBytes() == 0 {
		d.Cause = rows.NotCompleted
	}
	x.DeadOf, x.Details = DeadOfUnconfirmed, &d
}

// buryForStep makes a dead letter without using an attempt. It still waits for a broken step, which a retry
// can repair. Nothing repairs a lost one, so the job runs if it is retried.
func (x *Outcome) buryForStep(e Event) {
	extras := *x.Details.Extras()
	if e.Kind == StepLost {
		x.bury(DeadOfCorruption, rows.StepLost)
		extras.Awaits, extras.Aside = "", false
	} else {
		x.bury(DeadOfStep, rows.StepBroken)
		extras.DeadOfStep = true
	}
	x.Details.SetExtras(extras)
	if e.Reason != "" && !e.NoRoom {
		x.Reason, x.Details.Cause, x.Details.ReasonBytes = e.Reason, rows.NoCause, uint16(len(e.Reason))
	}
}

// buryByOperator makes a dead letter without using an attempt. Without a reason it keeps its last error.
func (x *Outcome) buryByOperator(e Event) {
	d := x.Details
	x.DeadOf = DeadOfOperator
	switch {
	case d.LastErrorBytes() > 0 && (e.Reason == "" || e.NoRoom):
	case e.NoRoom:
		d.Cause = rows.ReasonDropped
	default:
		x.Reason = cmp.Or(e.Reason, "an operator made it a dead letter")
		d.Cause, d.ReasonBytes = rows.NoCause, uint16(len(x.Reason))
	}
}
