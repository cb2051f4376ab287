package fitz

import (
	"context"
	"math"
	"time"

	"github.com/fitzwire/fitz/generated/go/sdk"
)

// outlast carries out a long poll that changes nothing, through any number of lost sessions until its wait is over
// . Each resend asks for the rest of the wait. Other transient errors are retried as for any read.
func (c *engine) outlast(
	ctx context.Context, op *sdk.Operation, route string, message sdk.Message, reply sdk.Reply, wait time.Duration,
) error {
	d, err := newDraft(op, route, message)
	if err != nil {
		return err
	}
	began := c.clock.Now()
	ends := began + min(wait, math.MaxInt64/2)
	left := func() time.Duration { return max(ends-c.clock.Now(), 0) }
	for attempt, resent := 0, false; ; resent = true {
		s, _, _ := c.usable()
		if err = nil; s == nil {
			s, err = c.ready(ctx, d.size, left())
			resent = true
		}
		if err == nil {
			err = s.require(op.NeedsOf(message))
		}
		if err == nil && resent {
			wait = left()
			d, err = newDraft(op, route, op.Shortened(message, wait, c.clock.Now()-began))
		}
		if err == nil {
			r := d.request(op.Type)
			r.wait, r.parks = min(wait, math.MaxInt64/2), wait > 0
			err = s.exchange(ctx, r, reply)
		}
		if isUnsent(err) {
			continue
		}
		attempt++
		if code := CodeOf(err); (code == sdk.CodeConnLost || code == sdk.CodeConnGoaway) && left() > 0 {
			attempt = 0
			continue // the next session follows the backoff of reconnecting
		}
		if retry := RetryOf(err); retry != sdk.RetryBackoff && retry != sdk.RetryReconnect ||
			attempt >= sdk.DefaultRetryAttempts {
			return in(op.Name, route, err)
		}
		if err := c.pause(ctx, c.delay(sdk.DefaultRetryBackoff, attempt-1)); err != nil {
			return in(op.Name, route, err)
		}
	}
}
