package fitz

import (
	"context"
	"fmt"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// Send calls send, which sends jobs with parent as their option Parent. They become the children of this name, for
// which Wait and First can wait. Later runs skip send. Send all children in one call or commit, and send an empty batch
// if there are none. A name can be sent again after its wait.
//
// send is not retried, and must make no call of the flow. Its error ends the flow. A graceful cancel of the job
// keeps send from beginning, and does not interrupt it.
func (f *Flow) Send(ctx context.Context, name string, send func(ctx context.Context, parent *QueueParent) error) error {
	if send == nil {
		return f.reject(name, "needs a function")
	}
	call, err := f.beginCall(ctx, name, StepOptions{}, f.names.beginSend)
	if err != nil {
		return err
	}
	defer call.finish()
	if f.listed[incompleteMark(call.step)].HasFailure {
		return f.reject(call.step, sdk.MessageFlowSentInPart)
	}
	step, err := call.lookUp()
	if err == nil && isVacant(step) {
		step, err = call.sendChildren(send)
	}
	switch {
	case err != nil:
		return err
	case step.Cancelled && step.Jobs == 0: // otherwise it was its wait that was cancelled
		return call.replayCancel(step)
	case isVacant(step):
		return f.reject(call.step, sdk.MessageFlowSentNothing)
	case step.Jobs == 0 && (step.Value != nil || step.TimedOut || len(step.Any) > 0): // unlike an empty batch
		return f.failOfOtherKind(call.step)
	}
	return call.deliver()
}

// isVacant reports whether a step can still take a value or children.
func isVacant(step QueueStep) bool {
	return step.State == QueueStepStateOpen && step.Jobs == 0 && len(step.Any) == 0
}

// sendChildren runs the function of a send, and returns the step afterwards.
func (c *flowCall) sendChildren(send func(context.Context, *QueueParent) error) (QueueStep, error) {
	f := c.flow
	if err := f.inactive(); err != nil {
		c.reportUnseen(nil)
		return QueueStep{}, err
	}
	if hasFired(c.cancelDue()) {
		return QueueStep{}, c.failWithCancel(false)
	}
	try := c.try(0, nil, func(ctx context.Context) ([]byte, error) {
		return nil, send(ctx, &QueueParent{Route: f.job.route, ID: f.job.id, Step: c.step})
	})
	if CodeOf(try.err) == sdk.CodeQueueBadRequest {
		if err := c.markIfSentInPart(); err != nil {
			return QueueStep{}, err
		}
	}
	if try.err != nil {
		return QueueStep{}, f.fail(c.step, try.err)
	}
	f.gate.update(func() { f.order.placeNew(&c.journaledCall) }) // as close as possible to the storing of its children
	return c.readAfterFunction()
}

// incompleteMark returns the step whose failure records that a send lacks some of its children.
func incompleteMark(step string) string { return "incomplete:" + step }

// markIfSentInPart follows a rejected request of a send's function. Later runs would skip a function that has sent
// children before that, and lose the others.
func (c *flowCall) markIfSentInPart() error {
	step, err := c.readAfterFunction()
	if err != nil || step.Jobs == 0 {
		return err
	}
	record := wire.QueueStepFailure{Reason: sdk.MessageFlowSentInPart}
	return c.flow.storeFailure(&stepFailure{step: incompleteMark(c.step), record: record})
}

// StepJob is one of a flow's children with its decoded result.
type StepJob[T any] struct {
	// Result is nil unless the job was completed with a result.
	Result *T
	QueueStepJob
}

// Results returns the children that Flow.Send has sent with a name, in the order of sending, with their states and
// results. Call it after the wait for them. Results are decoded like the value of Wait.
func Results[T any](ctx context.Context, flow *Flow, name string) ([]StepJob[T], error) {
	return ResultsWith(ctx, flow, name, flowCodec[T]{})
}

// ResultsWith is Results with another codec.
func ResultsWith[T any](ctx context.Context, flow *Flow, name string, codec Codec[T]) ([]StepJob[T], error) {
	var step string
	_, err := flow.admit(ctx, name, func(bool) (sentence string) {
		step, sentence = flow.names.children(name)
		sentence = flow.checkDuringWait(callKey{}, sentence)
		if sentence == "" {
			flow.gate.steps++
		}
		return sentence
	})
	if err != nil {
		return nil, err
	}
	defer flow.gate.endStep()
	flow.beginWork()
	defer flow.endWork()
	var children []StepJob[T]
	for listed, err := range flow.childrenOf(step) {
		if err != nil {
			return nil, flow.failToRead(step, err)
		}
		child := StepJob[T]{QueueStepJob: listed}
		if listed.State == QueueJobStateCompleted && len(listed.Result) > 0 {
			result, err := codec.Decode(listed.Result)
			if err != nil {
				return nil, flow.failToDecode(step, fmt.Errorf("result of job %d: %w", listed.ID, err))
			}
			child.Result = &result
		}
		children = append(children, child)
	}
	return children, flow.ended()
}
