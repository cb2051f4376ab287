//go:build withmethods

package fitz

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// storeStep gives a step a value, and returns the step's first value. In a handler it outlasts an outage and a lack of
// room for a large value until the handler is cancelled, because the step's work is done.
func (d *delivery) storeStep(ctx context.Context, name string, value []byte) (QueueStepValue, error) {
	if d.job == nil {
		return serviceOf[*QueueClient](d.session.engine).SetStep(ctx, d.route, d.id, name, value, nil)
	}
	request := wire.QueueSetStepRequest{Route: d.route, MessageID: d.id, Name: name, Value: value}
	var reply wire.QueueSetStepReply
	send := d.resendStep
	if isLarge(value) {
		send = d.resendLargeStep
	}
	if err := send(ctx, &request, &reply); err != nil {
		return QueueStepValue{}, err
	}
	stored := valueFields{&reply.Value, &reply.ValueFile, &reply.HasValueFile}
	stored.reuseUpload(request.ValueFile, value)
	if err := d.session.engine.fetchValue(ctx, d.route, stored); err != nil {
		return QueueStepValue{}, err
	}
	return _decodeQueueStepValue(reply), nil
}

// resendStep sends a handler's SET_STEP until it is answered or the handler is cancelled.
func (d *delivery) resendStep(ctx context.Context, request *wire.QueueSetStepRequest, reply *wire.QueueSetStepReply) error {
	c, op := d.session.engine, &sdk.QueueSetStepOperation
	if request.HasValueFile { // an older broker would ignore the file, and store an empty value
		op = op.Needing(wire.CapJobHistory)
	}
	for attempt := 0; ; attempt++ {
		err := c.askAcrossSessions(ctx, op, d.route, request, reply)
		unanswered := isSessionLoss(err) || CodeOf(err) == sdk.CodeRequestTimeout
		if !unanswered || c.pause(d.job.ctx, c.delay(sdk.DefaultRetryBackoff, attempt)) != nil {
			return err
		}
	}
}

// resendLargeStep is resendStep for a large value, which it uploads again whenever the broker rejects its file.
func (d *delivery) resendLargeStep(
	ctx context.Context, request *wire.QueueSetStepRequest, reply *wire.QueueSetStepReply,
) error {
	value := request.Value
	for attempt := 0; ; attempt++ {
		file, err := d.uploadUntil(ctx, ctx, value, isUnstorable)
		if isUnstorable(err) {
			return in(sdk.OpQueueSetStep, d.route, err)
		}
		if err != nil {
			return d.interruptedUpload(err)
		}
		valueFields{&request.Value, &request.ValueFile, &request.HasValueFile}.setFile(file)
		if err = d.resendStep(ctx, request, reply); !rejectsFile(err) {
			return err
		}
		if err := d.pauseBeforeUpload(ctx, attempt, err); err != nil {
			return d.interruptedUpload(err)
		}
	}
}

// interruptedUpload returns the error of a step whose upload was abandoned. If the handler's cancellation has caused
// that, the step counts as interrupted, whatever the last try has failed of.
func (d *delivery) interruptedUpload(last error) error {
	if err := d.job.ctx.Err(); err != nil {
		return err
	}
	return last
}
