package backlog

import (
	"github.com/fitzwire/fitz/broker/clock"
	"github.com/fitzwire/fitz/broker/queue/internal/outcome"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
)

// This file has the jobs that wait for a step. The backlog knows only the step's name: a job whose
// details have one is suspended whenever it would be ready, until its family calls Resume.

// Depth returns the number of the job's ancestors.
func (j *Job) Depth() uint8 { return j.Extras().Depth }

// Awaits returns the step that must be done before the job's next delivery, or the empty string.
func (j *Job) Awaits() string { return j.Extras().Awaits }

// MarkSuspended notes that the job's reservation ends with a wait. WasSuspended reports that until its next one.
func (j *Job) MarkSuspended()     { j.terms |= outcome.Suspended }
func (j *Job) WasSuspended() bool { return j.terms.Has(outcome.Suspended) }

// SetDepth gives a new job its depth, before Arrange and Add.
func (j *Job) SetDepth(depth uint8) {
	x := *j.Extras()
	x.Depth = depth
	j.Details = withExtras(j.Details, x)
}

// Awaiting returns the details with which the job waits for a step. Its row has the state Ready.
func (j *Job) Awaiting(step string) *rows.Details {
	x := *j.Extras()
	x.Awaits = step
	return withExtras(j.Details, x)
}

func withExtras(before *rows.Details, x rows.Extras) *rows.Details {
	d := *before
	d.SetExtras(x)
	return &d
}

// Suspend ends a job's reservation, if it has one, and gives it details from Awaiting. Its timer fires
// at wake, which may be clock.Never.
func (b *Backlog) Suspend(j *Job, d *rows.Details, wake clock.Instant) {
	b.move(j, Ready, d)
	b.WakeAt(j, wake)
}

// WakeAt sets the timer of a suspended job, and leaves any other job alone. The end of the job's
// lifetime fires it earlier.
func (b *Backlog) WakeAt(j *Job, wake clock.Instant) {
	if j.state != Suspended {
		return
	}
	b.wheel.Remove(j)
	j.At = wake
	if j.LifetimeMs > 0 {
		j.At = min(wake, j.Expiry)
	}
	if j.At != clock.Never {
		b.wheel.Add(j)
	}
}

// enterSuspension follows the move of a job to Suspended. One that was suspended keeps its timer.
func (b *Backlog) enterSuspension(j *Job, was State) {
	if was == Suspended {
		b.WakeAt(j, j.At)
		return
	}
	b.WakeAt(j, clock.Never)
	if b.OnSuspend != nil {
		b.OnSuspend(j)
	}
}

// Resume ends the wait of a suspended job, which is woken if it has run, or of a delayed one, which keeps its delay.
// It needs no write, because the step's rows say after a restart that it is done.
func (b *Backlog) Resume(j *Job) {
	x := *j.Extras()
	x.Awaits, x.Aside = "", false
	switch j.state {
	case Delayed:
		b.move(j, Delayed, withExtras(j.Details, x))
	case Suspended:
		if j.Chained() { // see FirstDueMs
			x.WaitedMs = min(j.DueMs-b.Env.Clock.Wall().UnixMilli(), 0)
		}
		d := b.Requeued(withExtras(j.Details, x), 0)
		d.Woken = j.Awaits() != After // that step precedes the first delivery
		b.makeReady(j, d)
	}
}
