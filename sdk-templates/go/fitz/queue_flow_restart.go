package fitz

import (
	"context"
	"fmt"
	"math"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/strictjson"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// restartCall stands for a restart where errors and warnings name a step.
const restartCall = "restart"

// Restart lets the flow begin again with a new body and without its steps, so that a job can live for ever. It never
// returns nil: return its error, which is job.suspended after a success.
//
// The job keeps its ID, headers, unique key, place in its group, parent, expiry and clock, a graceful cancel, and the
// signals that no wait has taken. Its attempts count from the start.
//
// If a typed handle consumes the job, body must have the handle's type, and its codec encodes it. Otherwise a []byte or
// a string is the body as it is, and any other value is JSON.
//
// As with Wait, steps that other goroutines have begun finish first, and no call may begin meanwhile. The job becomes a
// dead letter if body does not encode or is too large for one request, or if a child is unfinished or a dead letter.
// Restart fails with conn.unsupported if the broker lacks the capability flow_journal.
func (f *Flow) Restart(ctx context.Context, body any) error {
	encoded, err := f.job.consumer.encodeBody(body)
	if err != nil {
		return f.reject(restartCall, fmt.Sprint("has a body that cannot be stored: ", err))
	}
	if err := f.beginRestart(ctx); err != nil {
		return err
	}
	defer f.gate.endStep()
	j, op := f.job, &sdk.QueueRestartOperation
	defer j.trackWait(f.ctx, restartCall)()
	request := wire.QueueRestartRequest{
		Route: j.route, MessageID: j.id, Token: j.token, Body: encoded,
		Generation: f.generation, HasGeneration: f.generation > 0,
	}
	return f.fail(restartCall, j.askToSuspend(op, restartCall, func() error {
		if err := j.session.engine.askAcrossSessions(f.ctx, op, j.route, &request, &wire.QueueRestartReply{}); err != nil {
			return err
		}
		return j.suspend(op, "the job has restarted")
	}))
}

// beginRestart admits a restart, waits for the running calls, and checks that the run has repeated the journal.
// After a success the gate counts the restart, so that the end of the scope holds back for its answer.
func (f *Flow) beginRestart(ctx context.Context) error {
	var holdsBack bool
	_, err := f.admit(ctx, restartCall, func(bool) string {
		if len(f.waiting) > 0 {
			return sdk.MessageFlowDuringWait
		}
		f.waiting, holdsBack = append(f.waiting, restartCall), f.gate.steps > 0
		return ""
	})
	if err != nil {
		return err
	}
	if holdsBack {
		f.holdBack(ctx, math.MaxInt, func() bool { return f.journal.unreached.all > 0 && f.gate.steps <= f.order.heldSteps })
		f.pause(ctx, sdk.DefaultFlowReactionPause)
	}
	f.gate.mu.Lock()
	defer f.gate.mu.Unlock()
	if err := f.checkActive(); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if !f.checkReplayed(nil) {
		return f.cause
	}
	f.gate.steps++
	return nil
}

// encodeBody returns the body with which one of the consumer's jobs restarts.
func (k *QueueConsumer) encodeBody(body any) ([]byte, error) {
	if k.bodyEncoder != nil {
		return k.bodyEncoder(body)
	}
	switch plain := body.(type) {
	case []byte:
		return plain, nil
	case string:
		return []byte(plain), nil
	}
	return strictjson.Encode(body)
}
