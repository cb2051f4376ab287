package fitz

import (
	"fmt"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// isStopping reports whether the worker offers its flows to other workers before each function.
func (f *Flow) isStopping() bool { return hasFired(f.job.consumer.set.stopping.Done()) }

// handOver ends the scope before a step's function, so that the job is released when its running functions have
// finished. It returns the scope's first cause.
func (f *Flow) handOver(step string) error {
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	if first := f.checkEnd(); first != nil {
		return first
	}
	text := fmt.Sprintf("the worker is stopping, and leaves step %q to another", step)
	cause := in(sdk.OpQueueProcess, f.job.route, local(sdk.CodeJobSuspended, text, nil))
	f.job.inHandler(func(j *job) {
		if !j.hasOutcome() {
			j.blockedBy = &interruptedStep{name: step, cause: cause, handsOver: true}
		}
	})
	f.handedOver = true
	f.end(cause)
	return cause
}

// joinLimit returns how long running functions may continue after the scope's end, and the name of that limit. The lock
// is held.
func (f *Flow) joinLimit() (time.Duration, string) {
	if f.handedOver {
		return sdk.DefaultQueueWaitJoinMax, "queue_wait_join_max"
	}
	return sdk.DefaultQueueFailureJoinMax, "queue_failure_join_max"
}

// offerHandOver precedes a further try of a step in a stopping worker. It fails if the scope has ended.
func (c *flowCall) offerHandOver() error {
	if _, err := c.readBeforeFunction(); err != errCancelDue {
		return err
	}
	return nil // the next try notices the cancel
}
