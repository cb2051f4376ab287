package outcome

import (
	"math"
	"math/bits"
	"strings"
	"time"

	"github.com/fitzwire/fitz/broker/domain"
	"github.com/fitzwire/fitz/broker/queue/internal/rows"
	"github.com/fitzwire/fitz/generated/go/bounds"
)

// This file decides about a job whose run has diverged from its flow's journal. The fault is in the deployed
// code, so the job uses no attempt, and is delivered again until a worker has the right code.

// diverge delays a job, for twice as long with each divergence in a row.
func (x *Outcome) diverge(e Event) {
	x.noteDecoding(e)
	d, earlier := x.Details, x.Details.Divergences()
	delayMs := int64(bounds.QueueDivergedFirstMs) << min(earlier, 32)
	x.Requeue, x.Delay = true, domain.Ms(min(delayMs, bounds.QueueDivergedLongestMs))
	if !e.NoRoom {
		x.Reason, d.Cause, d.ReasonBytes = e.Reason, rows.NoCause, uint16(len(e.Reason))
	} else if earlier == 0 {
		d.Cause, d.ReasonBytes = rows.ReasonDropped, 0
	}
	if !e.Uncounted {
		x.Details = d.WithDivergences(min(earlier, math.MaxUint32-1) + 1)
	}
}

// endDivergences ends a series of divergences, unless the event says nothing about the job's code.
func (x *Outcome) endDivergences(before *rows.Details, kind Kind) {
	switch {
	case !x.Details.Diverged():
	case x.DeadOf != "", x.Details.Attempts != before.Attempts, kind == Retried, kind == HandlerUnfit:
		x.Details = x.Details.WithDivergences(0)
	case kind == Snoozed:
		x.Details = x.Details.Converged()
	}
}

// ExtraPatience returns how much longer than usual the job's next run waits for the calls in its journal. It is a
// multiple of queue_patience_step_ms that follows the divergences as 0, 1, 0, 2, 0, 1, 0, 4, so any slow worker
// eventually gets enough, and long waits are rare.
func ExtraPatience(d *rows.Details) time.Duration {
	n := d.Divergences()
	if n == 0 || n%2 == 1 {
		return 0
	}
	return domain.Ms(int64(bounds.QueuePatienceStepMs) << (bits.TrailingZeros32(n) - 1))
}

// DoubtsTimers reports whether the job's next run gets its stored results without waiting for the calls that a timer
// has caused. A journal does not show whether such a timer has beaten a result, or has only paused another branch. In
// the latter case the wait itself can fire a timer around a step. So repeated divergences try both in turn.
func DoubtsTimers(d *rows.Details) bool {
	const turns = 3 // odd, so that both meet every ExtraPatience
	return d.Divergences()%turns == turns-1
}

// The parts of a diverged job's error.
const (
	heading      = "the flow has diverged: "
	changeAdvice = "Roll back the change, or say what it means with patched, added or removed. " +
		"Put whatever can differ between runs into a step. " +
		"As a last resort, which may repeat an effect, use fitz queue run-now ROUTE ID --forget-journal"
	cancelAdvice = "Roll back the change, or give the step a value with fitz queue signal --replace"
	reuseAdvice  = "Roll back the change, or give the new call another name and put it under patched"
	errorHeading = ". The run's error: "

	// divergenceBytesMax leaves room for the job's ID, which precedes the error in the reply to an INFO.
	divergenceBytesMax = bounds.QueueReasonBytesMax - len("job 18446744073709551615: ")
)

// UnknownDivergence stands for a diverged job's error if that cannot be read.
const UnknownDivergence = heading + "a run has not called a step that an earlier run called. " + changeAdvice

// DescribeDivergence returns the last error of a job whose run has not called the step missing. called is the step
// that it has called instead, or empty if it has ended, and codeError is the error with which it has ended, if any.
// Only that error is ever shortened, so the names are not escaped, which could make them four times as long.
func DescribeDivergence(missing, called, codeError string) string {
	text := heading + `an earlier run called step "` + missing + `", and this run `
	switch {
	case called == missing:
		text = heading + `an earlier run cancelled step "` + missing + `", and this run did not. ` + cancelAdvice
	case called != "":
		text += `called step "` + called + `" instead. ` + changeAdvice
	case codeError != "":
		text += "failed without calling it. " + changeAdvice
	default:
		text += "ended without calling it. " + changeAdvice
	}
	return withCodeError(text, codeError)
}

// CallKind is what a job's journal and steps show of an earlier call.
type CallKind uint8

// A journal has the same entry for a step and a send, so only a result tells them apart.
const (
	StepOrSend CallKind = iota
	Step
	Send
	Wait
)

// kindNames has each kind of an earlier call, and the kinds that differ from it.
var kindNames = [...]struct{ earlier, others string }{
	StepOrSend: {"a step or a send", "a wait"},
	Step:       {"a step", "a send or a wait"},
	Send:       {"a send", "a step or a wait"},
	Wait:       {"a wait", "a step or a send"},
}

// DescribeReuse is DescribeDivergence for a run that has used a step's name for another kind of call.
func DescribeReuse(step string, earlier CallKind, codeError string) string {
	kinds := kindNames[earlier]
	text := `an earlier run used the name "` + step + `" for ` + kinds.earlier + ", and this run used it for " + kinds.others
	return withCodeError(heading+text+". "+reuseAdvice, codeError)
}

func withCodeError(text, codeError string) string {
	if codeError != "" {
		text += errorHeading + codeError
	}
	return strings.ToValidUTF8(text[:min(len(text), divergenceBytesMax)], "")
}

// IsDivergence reports whether a last error comes from DescribeDivergence or DescribeReuse.
func IsDivergence(lastError string) bool { return strings.HasPrefix(lastError, heading) }

// WithoutCodeError returns such an error without the handler's own, which may contain a user's data.
func WithoutCodeError(divergence string) string {
	text, _, _ := strings.Cut(divergence, errorHeading)
	return text
}

// Difference returns the part of such an error that says how the runs differ, without the advice and the handler's error.
func Difference(divergence string) string {
	text := strings.TrimPrefix(WithoutCodeError(divergence), heading)
	for _, advice := range [...]string{changeAdvice, cancelAdvice, reuseAdvice} {
		text = strings.TrimSuffix(text, ". "+advice)
	}
	return text
}
