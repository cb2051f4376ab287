package fitz

import (
	"cmp"
	"context"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// isUnstorable reports whether a value's upload has failed for a reason that no repetition repairs.
func isUnstorable(err error) bool {
	switch CodeOf(err) {
	case sdk.CodeAttachmentBadRequest, sdk.CodeAttachmentTooLarge, sdk.CodeAttachmentUnauthorized, sdk.CodeConfigInvalid:
		return true
	}
	return false
}

// hasNoRoom reports whether storage has no room for a file.
func hasNoRoom(err error) bool { return CodeOf(err) == sdk.CodeAttachmentFull }

// pauseBeforeUpload returns nil when a delivery's value may be uploaded again, and otherwise the error of the call. A
// handler's work is done, so it reports the failure and repeats the upload until it is cancelled or ctx ends.
func (d *delivery) pauseBeforeUpload(ctx context.Context, attempt int, cause error) error {
	c, j := d.session.engine, d.job
	if j == nil {
		return c.pauseBeforeUpload(ctx, attempt, cause)
	}
	d.reportFailedUpload(cause)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(j.ctx, cancel)()
	if c.pause(ctx, sdk.DefaultQueueFetchPause) != nil {
		return cause
	}
	return nil
}

func (d *delivery) reportFailedUpload(cause error) {
	d.inHandler(func(j *job) {
		j.consumer.alert(Event{Name: sdk.EventQueueRequestFailed, Route: j.route, Err: cause}, "id", j.id, "attempt", j.attempt)
	})
}

// uploadResult uploads a large result. A handler repeats that until ctx ends, unless the error is final. A try lasts as
// long as trying.
func (d *delivery) uploadResult(
	ctx, trying context.Context, result []byte, isFinal func(error) bool,
) (wire.QueueValueFile, error) {
	file, err := d.uploadUntil(ctx, trying, result, isFinal)
	err = in(sdk.OpQueueSettle, d.route, err)
	if isUnstorable(err) {
		d.resultErr.Store(&err)
	}
	return file, err
}

// uploadUntil uploads a value. A handler repeats that until it succeeds, its error is final or ctx ends, and then gets
// the last error.
func (d *delivery) uploadUntil(
	ctx, trying context.Context, value []byte, isFinal func(error) bool,
) (wire.QueueValueFile, error) {
	var last error // of a try that was not cancelled
	for attempt := 0; ; attempt++ {
		file, err := d.session.engine.uploadValue(trying, d.route, value)
		if isContext(err) && trying.Err() != nil {
			return file, cmp.Or(last, err)
		}
		if err == nil || d.job == nil || isFinal(err) {
			return file, err
		}
		last = err
		if err := d.pauseBeforeUpload(ctx, attempt, err); err != nil {
			return file, err
		}
	}
}
