package fitz

import (
	"context"
	"time"

	"github.com/fitzwire/fitz/generated/go/bounds"
	"github.com/fitzwire/fitz/generated/go/sdk"
	"github.com/fitzwire/fitz/generated/go/wire"
)

// variant returns an operation under the name that errors and spans have for it, with the capabilities that it needs.
func variant(op sdk.Operation, name string, needs wire.Capabilities) *sdk.Operation {
	op.Name, op.Needs = name, func(sdk.Message) wire.Capabilities { return needs }
	return &op
}

// writerWait is how long a write waits in the broker for another writer of its route.
func (c *Client) writerWait() time.Duration {
	return min(c.options.limits.RequestTimeout, bounds.WriterWaitMsMax*time.Millisecond)
}

// writerWaitMs is writerWait as a request carries it.
func (c *Client) writerWaitMs() uint32 { return uint32(ceilMs(c.writerWait())) }

// ceilMs rounds a time that is not negative up to milliseconds.
func ceilMs(d time.Duration) uint64 {
	return (uint64(d) + uint64(time.Millisecond) - 1) / uint64(time.Millisecond)
}

// write sends a WRITE, APPEND_BATCH or COMMIT, which may wait in the broker, and reads its reply.
func (s *session) write(ctx context.Context, typ wire.MessageType, d *draft, reply sdk.Reply) error {
	r := d.request(typ)
	r.parkable = s.client.writerWait()
	return s.exchange(ctx, r, reply)
}

// resend calls send with a session that has what a variant needs. It calls it again, until the request timeout, after a
// transient error that has certainly changed nothing (K-31). bytes is the size of the request.
func (c *Client) resend(ctx context.Context, op *sdk.Operation, bytes int, send func(*session) error) error {
	until := c.clock.Now() + c.options.limits.RequestTimeout
	for attempt := 0; ; attempt++ {
		s, err := c.ready(ctx, bytes, 0)
		if err == nil {
			err = s.require(op.Needs(nil))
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

func (c *Client) resendable(err error) bool {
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
