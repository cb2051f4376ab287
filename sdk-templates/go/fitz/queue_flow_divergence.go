package fitz

import (
	"fmt"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// divergence is how a run differs from its job's journal. The zero value means that it does not.
type divergence struct {
	missing string // the step that an earlier run has called, and this one has not
	called  string // the step that waits instead, if there is one
	reason  string // the error with which the flow's code has ended, if it has
}

// diverge has the job delayed unless it has an outcome, and returns the error that says why. The lock is held.
func (j *job) diverge(d divergence) error {
	text := fmt.Sprintf("step %.200q %s", d.missing, sdk.MessageFlowDiverged)
	err := in(sdk.OpQueueProcess, j.route, local(sdk.CodeConfigInvalid, text, nil))
	if !j.hasOutcome() {
		j.blockedBy = &interruptedStep{name: d.missing, cause: err, divergence: d}
	}
	return err
}

// hasDiverged reports whether the job is delayed because of a divergence. The lock is held.
func (j *job) hasDiverged() bool { return j.blockedBy != nil && j.blockedBy.divergence.missing != "" }

// addTo returns a snooze that makes its job diverged.
func (d divergence) addTo(snooze wire.QueueSettlement) wire.QueueSettlement {
	snooze.Divergence, snooze.HasDivergence = wire.QueueDivergence{Missing: d.missing, Called: d.called}, true
	snooze.Reason, snooze.HasReason = fitText(d.reason, bounds.QueueReasonBytesMax), d.reason != ""
	return snooze
}

// dropDivergences makes them plain snoozes if the broker of a session keeps no journals.
func dropDivergences(outcomes []*outcome, s *session) {
	for _, o := range outcomes {
		if one := &o.settlement; one.HasDivergence && !s.has(wire.CapFlowJournal) {
			one.Divergence, one.HasDivergence = wire.QueueDivergence{}, false
			one.Reason, one.HasReason = "", false
		}
	}
}

// diverge interrupts the scope because its run has diverged. The lock is held.
func (f *Flow) diverge(d divergence) {
	var err error
	f.job.inHandler(func(j *job) { err = j.diverge(d) })
	if f.cause == nil {
		f.end(err)
	}
}

// failOfOtherKind ends the scope because another kind of call has stored a step, and returns the scope's first cause.
// The run diverges if the step is listed with an entry, because a rollback can continue that job.
func (f *Flow) failOfOtherKind(step string) error {
	if listed := f.listed[step]; !listed.HasCall && !listed.HasWaitCall {
		return f.reject(step, sdk.MessageFlowOtherKind)
	}
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	if f.checkEnd() == nil {
		f.diverge(divergence{missing: step, called: step})
	}
	return f.cause
}

// checkReplayed lets a run diverge that ends with unreached entries, and reports whether it has none. err is the error
// of the flow's code, which may have kept other goroutines from making their calls. The lock is held.
func (f *Flow) checkReplayed(err error) bool {
	if unreached := f.journal.unreached; unreached.all == 0 || err != nil && unreached.unthreaded == 0 {
		return true
	}
	d := divergence{missing: f.journal.missing()}
	if len(f.order.held) > 0 {
		d.called = f.order.held[0].call.key.step
	}
	if err != nil {
		d.reason = fmt.Sprint(err)
	}
	f.diverge(d)
	return false
}

// prepareCompletion precedes the completion of a job by its handler. It fails if the job's flow has not repeated the
// calls of earlier runs, and otherwise stores the flow's graceful cancel.
func (d *delivery) prepareCompletion() error {
	if d.job == nil {
		return nil
	}
	f := d.job.flow.Load()
	if f == nil {
		return nil
	}
	var replayed bool
	f.gate.update(func() { replayed = f.checkReplayed(nil) })
	if replayed {
		return f.storeCancel()
	}
	return d.job.checkOpen()
}

// endHandler follows the return of the flow's handler, and returns the error that counts for the job. A handler can
// ignore neither the panic of a step's function nor unreached entries. FlowCancelled is no error
//
func (f *Flow) endHandler(err error) error {
	if f.isOwnCancel(err) {
		err = f.storeCancel()
	}
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	if f.crash != nil {
		return f.crash
	}
	if err == nil && f.job.ctx.Err() == nil {
		f.checkReplayed(nil)
	}
	return err
}
