package fitz

import (
	"context"

	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// writerWaitMs is writerWait as a request carries it.
func (c *engine) writerWaitMs() uint32 { return uint32(ceilMs(c.writerWait())) }

// write sends a WRITE, APPEND_BATCH or COMMIT, which may wait in the broker, and reads its reply.
func (s *session) write(ctx context.Context, typ wire.MessageType, d *draft, reply sdk.Reply) error {
	r := d.request(typ)
	r.successes = &s.engine.unsynced().writes
	return s.exchange(ctx, r, reply)
}

// resend calls send with a session that has the capabilities. It calls it again, until the request timeout, after a
// transient error that has certainly changed nothing (K-31). bytes is the size of the request.
func (c *engine) resend(ctx context.Context, needs wire.Capabilities, bytes int, send func(*session) error) error {
	until := c.clock.Now() + c.options.limits.RequestTimeout
	for attempt := 0; ; attempt++ {
		s, err := c.ready(ctx, bytes, 0)
		if err == nil {
			err = s.require(needs)
		}
		if err == nil {
			err = send(s)
		}
		if isUnsent(err) {
			continue
		}
		if err == nil || !c.resendable(err) || c.clock.Now() >= until {
			return err
		}
		if err := c.pause(ctx, c.delay(sdk.DefaultContentionBackoff, attempt)); err != nil {
			return err
		}
	}
}

func (c *engine) resendable(err error) bool {
	switch CodeOf(err) {
	case sdk.CodeKVBusy, sdk.CodeStreamBusy, sdk.CodeCommitBusy:
		return true
	case sdk.CodeConnLost, sdk.CodeConnGoaway: // only a BEGIN is lost without an effect
		return OutcomeOf(err) == sdk.OutcomeRejected
	case sdk.CodeKVIsolationConflict, sdk.CodeStreamSessionAlreadyActive: // one request could not wait long enough
		return c.writerWait() < c.options.limits.RequestTimeout
	}
	return false
}

func optional(number *uint64) (value uint64, present bool) {
	if number == nil {
		return 0, false
	}
	return *number, true
}
