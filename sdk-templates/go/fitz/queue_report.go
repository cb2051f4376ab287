package fitz

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

var errNotDelivered error = local(sdk.CodeHandleStale, "the message does not come from Receive or Consume", nil)

// SetResult sets the job's result, which QueueClient.Get and Wait return once the job is completed: for a day, unless
// the job or its queue has KeepFinished. It copies body and sends nothing: the last result travels with the completion,
// whether by a handler's return, Complete or Commit, and with no other outcome. An empty body removes an earlier result.
//
// A result above 16 KiB (queue_result_bytes_max) is uploaded as a file before the completion. If storage has no room
// for it, a handler repeats the upload until it is cancelled. After Receive, Complete and Commit fail with
// attachment.busy, and can be called again.
//
// It fails with handle.stale if the delivery already has an outcome, and with config.invalid above 16 MiB
// (queue_value_bytes_max). If a handler returns config.invalid from this call, its job becomes a dead letter, because a
// retry would repeat the work and fail again.
func (m *QueueMessage) SetResult(body []byte) error {
	d, op := m.delivery, &sdk.QueueSettleOperation
	if d == nil {
		return in(op.Name, m.Route, errNotDelivered)
	}
	if err := d.checkResult(body); err != nil {
		failed := in(op.Name, d.route, err)
		d.resultErr.Store(&failed)
		return failed
	}
	var result *[]byte
	if len(body) > 0 {
		kept := slices.Clone(body)
		result = &kept
	}
	return in(op.Name, d.route, d.unlessSettled(func() { d.result.Store(result) }))
}

// failedOfResult reports whether a handler's error, whose message is reason, is that of an unusable result.
// The message finds an error that was wrapped with %v.
func (d *delivery) failedOfResult(err error, reason string) bool {
	failed := d.resultErr.Load()
	return failed != nil && (strings.Contains(reason, (*failed).Error()) || errors.Is(err, *failed))
}

// checkResult reports why a completion could not carry a result.
func (d *delivery) checkResult(body []byte) error {
	if err := checkValueSize(body); err != nil {
		return invalid(fmt.Errorf("a result %w", err))
	}
	completion := outcome{route: d.route, settlement: wire.QueueSettlement{Result: body, HasResult: true}}
	if !isLarge(body) && completion.requestSize()+completion.size() > d.session.valueMax() {
		return invalid(fmt.Errorf("a result of %d bytes does not fit the broker's frame_recv_max", len(body)))
	}
	return nil
}

// Progress reports how far the job has come, and returns when the broker has the text. QueueClient.Get returns the last
// one while the reservation lasts. It does not extend the reservation. The text is cut to 256 bytes
// (queue_progress_bytes_max) at a character boundary.
//
// It fails with handle.stale if the delivery already has an outcome. The broker rejects it with queue.message_not_found
// if the job was cancelled, and with queue.inflight_expired if the reservation has ended.
//
// In a handler it does not wait for a session, and a lost session or a transient error must not cost the job an
// attempt: Progress then drops the text, emits the event fitz.queue.request_failed, and returns nil.
func (m *QueueMessage) Progress(ctx context.Context, text string) error {
	d, op := m.delivery, &sdk.QueueProgressOperation
	if d == nil {
		return in(op.Name, m.Route, errNotDelivered)
	}
	text = fitText(text, bounds.QueueProgressBytesMax)
	request := &wire.QueueProgressRequest{Route: d.route, MessageID: d.id, Token: d.token, Progress: text}
	if err := d.unlessSettled(func() {}); err != nil {
		return in(op.Name, d.route, err)
	}
	s := d.session
	if d.job != nil { // a stored reservation resumes in a later session
		s = s.engine.latestSession()
	}
	err := s.engine.askVia(ctx, s, op, d.route, request, &wire.QueueProgressReply{})
	if d.job == nil || err == nil {
		return err
	}
	if isUnsent(err) { // the reason is more useful than handle.stale
		err = in(op.Name, d.route, s.endReason())
	}
	if isContext(err) || !passes(err) {
		return err
	}
	k := d.job.consumer
	k.mu.Lock()
	defer k.mu.Unlock()
	k.alert(Event{Name: sdk.EventQueueRequestFailed, Route: d.route, Err: err})
	return nil
}

// unlessSettled calls f, or fails with handle.stale if the delivery has an outcome. A consumer chooses none meanwhile.
func (d *delivery) unlessSettled(f func()) error {
	if j := d.job; j != nil {
		j.consumer.mu.Lock()
		defer j.consumer.mu.Unlock()
	}
	if d.hasOutcome() {
		return errSettled
	}
	f()
	return nil
}
