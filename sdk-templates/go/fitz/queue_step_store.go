package fitz

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// storeStep gives a step a value, and returns the step's first value. It outlasts an outage and a lack of room for a
// large value until the handler is cancelled, because the step's work is done.
func (j *job) storeStep(ctx context.Context, name string, value []byte) (QueueStepValue, error) {
	request := wire.QueueSetStepRequest{Route: j.route, MessageID: j.id, Name: name, Value: value}
	var reply wire.QueueSetStepReply
	send := j.resendStep
	if isLarge(value) {
		send = j.resendLargeStep
	}
	if err := send(ctx, &request, &reply); err != nil {
		return QueueStepValue{}, err
	}
	stored := valueFields{&reply.Value, &reply.ValueFile, &reply.HasValueFile}
	stored.reuseUpload(request.ValueFile, value)
	if err := j.session.engine.fetchValue(ctx, j.route, stored); err != nil {
		return QueueStepValue{}, err
	}
	return _decodeQueueStepValue(reply), nil
}

// resendStep sends SET_STEP until it is answered or the handler is cancelled.
func (j *job) resendStep(ctx context.Context, request *wire.QueueSetStepRequest, reply *wire.QueueSetStepReply) error {
	c, op := j.session.engine, &sdk.QueueSetStepOperation
	for attempt := 0; ; attempt++ {
		err := c.askAcrossSessions(ctx, op, j.route, request, reply)
		unanswered := isSessionLoss(err) || CodeOf(err) == sdk.CodeRequestTimeout
		if !unanswered || c.pause(j.ctx, c.delay(sdk.DefaultRetryBackoff, attempt)) != nil {
			return err
		}
	}
}

// resendLargeStep is resendStep for a large value, which it uploads again whenever the broker rejects its file.
func (j *job) resendLargeStep(
	ctx context.Context, request *wire.QueueSetStepRequest, reply *wire.QueueSetStepReply,
) error {
	value := request.Value
	for attempt := 0; ; attempt++ {
		file, err := j.uploadUntil(ctx, ctx, value, isUnstorable)
		if isUnstorable(err) {
			return in(sdk.OpQueueSetStep, j.route, err)
		}
		if err != nil {
			return j.interruptedUpload(err)
		}
		valueFields{&request.Value, &request.ValueFile, &request.HasValueFile}.setFile(file)
		if err = j.resendStep(ctx, request, reply); !rejectsFile(err) {
			return err
		}
		if err := j.pauseBeforeUpload(ctx, attempt, err); err != nil {
			return j.interruptedUpload(err)
		}
	}
}

// interruptedUpload returns the error of a step whose upload was abandoned. If the handler's cancellation has caused
// that, the step counts as interrupted, whatever the last try has failed of.
func (j *job) interruptedUpload(last error) error {
	if err := j.ctx.Err(); err != nil {
		return err
	}
	return last
}
