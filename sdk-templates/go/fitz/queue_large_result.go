package fitz

import (
	"context"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/wire"
)

// withResultFile uploads the large result of a completion, and returns the completion that names its file or says that
// storage had no room. In a handler a try outlasts every cancellation, because the work is done.
func (d *delivery) withResultFile(ctx context.Context, completion wire.QueueSettlement) (wire.QueueSettlement, error) {
	trying := ctx
	if d.job != nil {
		trying = context.WithValue(context.WithoutCancel(ctx), closingMark{}, true)
	}
	isFinal := func(err error) bool { return isUnstorable(err) || hasNoRoom(err) }
	file, err := d.uploadResult(ctx, trying, completion.Result, isFinal)
	completion.Result, completion.HasResult = nil, false
	if hasNoRoom(err) {
		d.reportFailedUpload(err)
		completion.ResultDropped, completion.HasResultDropped = true, true
		return completion, nil
	}
	completion.ResultFile, completion.HasResultFile = file, err == nil
	return completion, err
}

// completion returns the settlement for the message's Complete, after uploading a large result. If the handler is
// cancelled before that succeeds, its attempt fails.
func (d *delivery) completion(ctx context.Context) (wire.QueueSettlement, error) {
	completion := d.settlement(wire.QueueOutcomeComplete, "")
	if !isLarge(completion.Result) {
		return completion, nil
	}
	if err := d.unlessSettled(func() {}); err != nil {
		return completion, err
	}
	completion, err := d.withResultFile(ctx, completion)
	d.failIfCancelled(err)
	return completion, err
}

// failIfCancelled fails the attempt of a handler that was cancelled while the uploads of its result failed.
func (d *delivery) failIfCancelled(uploadErr error) {
	d.inHandler(func(j *job) {
		if uploadErr != nil && !isContext(uploadErr) && j.ctx.Err() != nil && !j.decided && j.blockedBy == nil {
			j.consumer.decide(j, j.unstoredResult(uploadErr))
			notify(j.consumer.wake)
		}
	})
}

// uploadOnReturn uploads the large result of a handler that has returned nil, unless that does not complete its job. It
// returns the job's outcome, and the error if that is no completion. The job keeps its slot meanwhile, so its
// reservation is renewed.
func (k *QueueConsumer) uploadOnReturn(j *job, completion wire.QueueSettlement) (wire.QueueSettlement, error) {
	k.mu.Lock()
	j.confirmed = !j.hasOutcome() && !k.isUnconfirmed(j)
	confirmed := j.confirmed
	k.mu.Unlock()
	if !confirmed {
		return completion, nil
	}
	completion, err := j.withResultFile(inBackground(j.ctx), completion)
	if err == nil {
		return completion, nil
	}
	if isUnstorable(err) { // the others are reported
		j.reportFailedUpload(err)
	}
	return j.unstoredResult(err), err
}

// unstoredResult returns the outcome of a job whose result could not be uploaded.
func (d *delivery) unstoredResult(cause error) wire.QueueSettlement {
	outcome := wire.QueueOutcomeRetry
	if isUnstorable(cause) {
		outcome = wire.QueueOutcomeReject
	}
	return d.settlement(outcome, fmt.Sprint("the result cannot be stored: ", cause))
}

func (o *outcome) hasLargeResult() bool {
	return o.settlement.HasResultFile || o.settlement.HasResultDropped
}
